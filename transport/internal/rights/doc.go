// Package rights decides who may read what.
//
// Each route has an [Access], which states who may call it. The server checks that before the
// read begins. The read then gets the rights of the caller as a [Reader], and checks each record with it.
// A record that the caller may not read is left out of lists, and looks everywhere else like one that
// does not exist. A read that examines more rows than it returns charges them to a [Budget].
package rights
