package demo

// clusterName is the name of the cluster.
const clusterName = "Green Valley"

// displayNames are the invented names that people read beside the ids of principals and nodes.
var displayNames = map[string]string{
	"node-a": "Green Credit Union", "node-b": "Valley Town Hall", "node-c": "Solar Club",
	"admin-ann": "Ann Miller", "admin-ben": "Ben Carter", "admin-cem": "Cem Aydin",
	"oracle-a": "Meter Watch", "oracle-b": "Fair Count", "oracle-c": "Hillside Lab",
	gridCoop: "Valley Grid", sunCoop: "Sunny Roofs", cloudCoop: "Blue Cloud", townPaper: "The Valley Post",
	cityUtility: "Valley Energy", greenFund: "Green Future Fund", university: "Hillside College", brewery: "Old Bridge Brewery",
}
