package statements

import "os"

// unlock releases the lock of bbolt, which ends with its handle.
func unlock(file *os.File) {
	_ = file.Close() // it fails if bbolt has closed the file
}
