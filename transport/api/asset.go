package api

// Asset says how people write the money of the cluster.
type Asset struct {
	Facts
	Asset    string `json:"asset" doc:"its id in accounts and receipts"`
	Name     string `json:"name" example:"Euro"`
	Symbol   string `json:"symbol" doc:"written behind amounts" example:"EUR"`
	Decimals uint8  `json:"decimals" doc:"decimal places: with 2, an amount of 1250 is 12.50" example:"2"`
}
