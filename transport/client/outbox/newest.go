package outbox

import (
	"time"

	"go.etcd.io/bbolt"
)

// Newest reads the status of a meter's last measurement. It returns false if the outbox has none of that meter.
func (o *Outbox) Newest(meter string) (Status, bool, error) {
	var r *record
	err := o.db.View(func(tx *bbolt.Tx) (err error) {
		c := tx.Bucket(bucketRecords).Cursor()
		back := c.Prev
		if next, _ := c.Seek([]byte(meter + "\x01")); next == nil { // no meter follows
			back = c.Last
		}
		key, text := back()
		if key != nil && meterIn(key) == meter {
			r, err = decodeRecord(text)
		}
		return err
	})
	if r == nil || err != nil {
		return Status{}, false, err
	}
	return r.Status, true, nil
}

// Unsent counts the measurements of a meter that the cluster has neither accepted nor finally refused. It also returns
// the status of the oldest one, which has the cause if they wait.
func (o *Outbox) Unsent(meter string) (count int, oldest Status, err error) {
	err = o.db.View(func(tx *bbolt.Tx) error {
		c := tx.Bucket(bucketOpen).Cursor()
		first, _ := c.Seek(recordKey(meter, time.UnixMilli(0)))
		for key := first; key != nil && meterIn(key) == meter; key, _ = c.Next() {
			count++
		}
		if count == 0 {
			return nil
		}
		r, err := table{tx}.get(first)
		if r != nil {
			oldest = r.Status
		}
		return err
	})
	return count, oldest, err
}
