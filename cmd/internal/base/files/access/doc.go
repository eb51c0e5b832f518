// Package access checks whether the user of a node can use the node's files as "tallyvault
// serve" uses them. Otherwise a file that root has created, a wrong mode or a read-only disk
// looks like damage.
//
// On Linux root can check the rights of another user, see [User]. The check opens files and
// changes nothing, so it may run beside the node.
package access
