package statements

// Service returns the base of a meter before an epoch, and the time that its readings covered since a first epoch began,
// in ms, up to a day.
//
// Deprecated: use [Reader.Delivery].
func (r *Reader) Service(meter string, first, epoch uint64) (base Base, covered int64, err error) {
	d, err := r.Delivery(meter, epoch)
	if err != nil || first >= epoch || len(d.covered) == 0 {
		return d.Base, 0, err
	}
	began, err := r.Began(first, first)
	if err != nil {
		return d.Base, 0, err
	}
	return d.Base, d.Covered(began[0], d.Measured()), nil
}
