package households

// plant simulates a PV plant with flat panels.
type plant struct {
	seed, number uint64
	location     location

	capacity    int64  // W
	performance int64  // percent left after the losses from inverter, heat and dirt
	first       uint64 // register at the start, Wh

	sky      sky
	day      int64 // day of sky
	shade    int64 // percent of the light that passing clouds let through
	shadedAt int64 // quarter of an hour of shade
}

func newPlant(seed, number uint64, where location) *plant {
	d := newDraws(seed, topicPlant, number, 0)
	return &plant{
		seed: seed, number: number, location: where,
		capacity:    250 * d.between(12, 40),
		performance: d.between(66, 76),
		first:       uint64(d.between(100_000, 20_000_000)),
		day:         -1, shadedAt: -1,
	}
}

func (p *plant) power(minute int64) int64 {
	height := sunHeight(minute, p.location.latitude)
	if height <= 0 {
		return 0
	}
	if day := minute / minutesPerDay; day != p.day {
		p.day, p.sky = day, newSky(p.seed, day)
	}
	if quarter := minute / 15; quarter != p.shadedAt {
		d := newDraws(p.seed, topicCloud, p.number, quarter)
		p.shadedAt, p.shade = quarter, 100-d.between(0, p.sky.swing)
	}
	// Clear-sky light in millionths of 1,000 W per square metre, by the formula of Haurwitz
	// with h/(h+0.06) instead of exp(-0.057/h).
	light := 11 * height / 10 * height / (height + 60_000)
	power := p.capacity * light / million
	power = power * p.performance / 100
	power = power * p.sky.clear / 100
	return min(power*p.shade/100, p.capacity)
}
