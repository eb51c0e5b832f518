package demo

// clusterName is the name of the cluster.
const clusterName = "Green Valley"

// Principals of the genesis, and the nodes. Threshold commands register providers and
// payers later.
var (
	admins    = []string{"admin-ann", "admin-ben", "admin-cem"}
	oracles   = []string{"oracle-a", "oracle-b", "oracle-c"}
	nodeNames = []string{"node-a", "node-b", "node-c"}
)

// The markets that the story names. The second one has a price series.
const (
	energy = "energy"
	solar  = "solar"
)

// The providers and payers. The first two of each trade energy.
const (
	gridCoop    = "grid-coop"
	sunCoop     = "sun-coop"
	cloudCoop   = "cloud-coop"
	townPaper   = "town-paper"
	cityUtility = "city-utility"
	greenFund   = "green-fund"
	university  = "university"
	brewery     = "brewery"
)

var (
	providers = []string{gridCoop, sunCoop, cloudCoop, townPaper}
	payers    = []string{cityUtility, greenFund, university, brewery}
)

// displayNames are the invented names that people read beside the ids of principals and nodes.
var displayNames = map[string]string{
	"node-a": "Green Credit Union", "node-b": "Valley Town Hall", "node-c": "Solar Club",
	"admin-ann": "Ann Miller", "admin-ben": "Ben Carter", "admin-cem": "Cem Aydin",
	"oracle-a": "Meter Watch", "oracle-b": "Fair Count", "oracle-c": "Hillside Lab",
	gridCoop: "Valley Grid", sunCoop: "Sunny Roofs", cloudCoop: "Blue Cloud", townPaper: "The Valley Post",
	cityUtility: "Valley Energy", greenFund: "Green Future Fund", university: "Hillside College", brewery: "Old Bridge Brewery",
}
