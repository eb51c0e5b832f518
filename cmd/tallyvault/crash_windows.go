package main

// crashWithSignal does nothing. Windows has no such signal, and Go writes no dump of the memory there.
func crashWithSignal() {}
