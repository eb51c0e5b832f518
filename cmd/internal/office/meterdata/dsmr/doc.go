// Package dsmr reads P1 telegrams: the text that smart meters in the Netherlands, Belgium,
// Luxembourg and the Nordic countries send to their customer every second or every ten
// seconds. A file is a log of telegrams:
//
//	/KFM5KAIFA-METER                     start; make and model of the meter
//
//	0-0:1.0.0(161113205757W)             local time; W is winter time, S summer time
//	0-0:96.1.1(4B384547303034303436)     id of the meter, mostly as hexadecimal ASCII
//	1-0:1.8.1(001581.123*kWh)            register: energy from the grid, tariff 1
//	1-0:1.8.2(001435.706*kWh)            the same, tariff 2
//	1-0:2.8.1(000000.000*kWh)            register: energy into the grid, tariff 1
//	0-1:24.2.1(161129200000W)(00981.443*m3)   another meter on the M-Bus, here for gas
//	!6796                                end, with a CRC since DSMR 4
//
// # Conversion
//
// Each electricity meter becomes two meters, ID/import and ID/export. Their energy is the
// increase of the registers between two telegrams: all tariffs together, or the total of
// 1.8.0 and 2.8.0 if the meter has one. Readings show the registers as they are. A meter without
// exported energy has no second meter.
//
// Times are those of the zone in the options, and without one those of central Europe.
//
// Gas, water, heat and further meters on the M-Bus are left out and counted.
//
// # Errors
//
// A telegram is skipped and reported with its line if its CRC is wrong, if it is incomplete,
// or if it has no valid time or no register of energy. A log that begins within a telegram is
// not an error. The file is rejected if fewer than two telegrams can be used, because energy
// is the difference of two.
//
// If a register falls, the meter was replaced or reset. The telegram is reported, and counting
// continues from it.
package dsmr
