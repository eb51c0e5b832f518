package fsm

const dayMs = 24 * 3_600_000

// parseDay returns the beginning of a day such as 2027-01-31 in UTC, in unix ms. It accepts no day before 1970.
func parseDay(text string) (at int64, valid bool) {
	const form = "0000-00-00"
	if len(text) != len(form) {
		return 0, false
	}
	var parts [3]int64
	part := 0
	for i, c := range []byte(text) {
		switch {
		case form[i] == '-' && c == '-':
			part++
		case form[i] == '0' && c >= '0' && c <= '9':
			parts[part] = 10*parts[part] + int64(c-'0')
		default:
			return 0, false
		}
	}
	year, month, day := parts[0], parts[1], parts[2]
	if year < 1970 || month < 1 || month > 12 {
		return 0, false
	}
	leapDaysUpTo := func(year int64) int64 { return year/4 - year/100 + year/400 }
	lengths := [12]int64{31, 28 + leapDaysUpTo(year) - leapDaysUpTo(year-1), 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}
	days := 365*(year-1970) + leapDaysUpTo(year-1) - leapDaysUpTo(1969) + day - 1
	for _, length := range lengths[:month-1] {
		days += length
	}
	return days * dayMs, day >= 1 && day <= lengths[month-1]
}
