// Package explain shows what an object is waiting for and who can act on it. [Object] resolves an
// id and calls the explainer of its kind. An object that the reader may not read does not exist for
// that reader. [Names] searches for the objects whose name contains a text.
package explain
