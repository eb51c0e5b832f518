// Package fund plans the commands of a claim, which is one company's month in a fund.
//
// A plan is a pure function of a sheet, the answers of the API and the time. It returns payloads without
// headers, notes and problems. The caller reads, shows, signs and sends.
package fund
