package sandbox

import "testing"

// The sheets also serve as lists of customers, in which a repeated name is a warning.
func TestCompaniesShareNoCustomer(t *testing.T) {
	served := map[string]string{}
	for place, c := range Companies() {
		_, results := c.rows(place, "2026-11-01")
		for _, row := range results[1:] {
			if other, known := served[row[1]]; known && other != c.Name {
				t.Fatalf("%s is a customer of %s and of %s", row[1], other, c.Name)
			}
			served[row[1]] = c.Name
		}
	}
}
