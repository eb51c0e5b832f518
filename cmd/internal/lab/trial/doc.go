// Package trial founds a committee for tests and measurements: keys, directories and
// genesis of all its nodes. One process holds every key, as no real committee allows.
// The bench and the fault tests run such committees as processes of the real binary.
//
// [NewCommittee] writes the files and starts nothing. [Committee.SubmitAsAdmins] signs a
// command with as many admins as the threshold requires, and
// [Committee.RegisterParties] registers a provider and a payer with money.
package trial
