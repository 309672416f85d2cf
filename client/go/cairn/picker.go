package cairn

import (
	"sort"
	"sync"
)

// zoneHeadroom is the multiple of its usual load that a zone is trusted to carry.
const zoneHeadroom = 1.4

// ranked returns the healthy and wanted instances by rank, the best first. Those of weight 0 rank behind all others.
func ranked(instances []*Instance, isWanted func(*Instance) bool) [][]*Instance {
	rankOf := func(instance *Instance) int64 {
		if weightOf(instance) == 0 {
			return int64(instance.Priority) + 1<<32
		}
		return int64(instance.Priority)
	}
	places := map[int64]int{}
	var ranks [][]*Instance
	for _, instance := range instances {
		if instance.State != Passing && instance.State != Warning || !isWanted(instance) {
			continue
		}
		place, isKnown := places[rankOf(instance)]
		if !isKnown {
			place, ranks = len(ranks), append(ranks, nil)
			places[rankOf(instance)] = place
		}
		ranks[place] = append(ranks[place], instance)
	}
	sort.Slice(ranks, func(a, b int) bool { return rankOf(ranks[a][0]) < rankOf(ranks[b][0]) })
	return ranks
}

// picker is a list that is prepared for picks, so that their cost does not grow with it. Goroutines may share it.
type picker struct {
	instances []*Instance
	lines     []*line // the best rank first
}

// span is a part of a line.
type span struct{ start, size int64 }

type zone struct {
	span
	weight int64 // of all its instances with the line's priority, also of unhealthy ones
}

// line has the instances of one rank side by side, zone after zone. Each is as long as its weight, or 1.
type line struct {
	instances []*Instance
	starts    []int64 // has the line's end too
	isEven    bool    // all instances are equally long
	zones     map[string]*zone

	indexing sync.Once
	places   map[string]int // by id
}

func newPicker(instances []*Instance) *picker {
	p := &picker{instances: instances}
	byPriority := map[uint32][]*line{}
	for _, some := range ranked(instances, func(*Instance) bool { return true }) {
		l := newLine(some)
		p.lines = append(p.lines, l)
		byPriority[some[0].Priority] = append(byPriority[some[0].Priority], l)
	}
	for _, instance := range instances {
		for _, l := range byPriority[instance.Priority] {
			if z := l.zones[instance.Zone]; z != nil {
				z.weight += weightOf(instance)
			}
		}
	}
	return p
}

func newLine(instances []*Instance) *line {
	byZone := map[string][]*Instance{}
	for _, instance := range instances {
		byZone[instance.Zone] = append(byZone[instance.Zone], instance)
	}
	l := &line{
		instances: make([]*Instance, 0, len(instances)), starts: make([]int64, 1, len(instances)+1),
		isEven: true, zones: map[string]*zone{},
	}
	var end int64
	for name, some := range byZone {
		start := end
		for _, instance := range some {
			l.isEven = l.isEven && weightOf(instance) == weightOf(instances[0])
			if end += weightOf(instance); weightOf(instance) == 0 {
				end++
			}
			l.instances, l.starts = append(l.instances, instance), append(l.starts, end)
		}
		l.zones[name] = &zone{span: span{start, end - start}}
	}
	return l
}

func (p *picker) isOf(instances []*Instance) bool {
	return p != nil && len(p.instances) == len(instances) && (len(instances) == 0 || &p.instances[0] == &instances[0])
}

// pick returns nil if no instance is usable.
func (p *picker) pick(zoneName string, avoidIDs []string) *Instance {
	for _, l := range p.lines {
		holes := l.spansOf(avoidIDs)
		size := l.starts[len(l.instances)] - sizeOf(holes)
		if size == 0 {
			continue
		}
		if z := l.zones[zoneName]; z != nil && zoneName != "" {
			return l.pickNear(z, size, holes)
		}
		return l.at(randomBelow(size), holes)
	}
	return nil
}

// pickNear stays in the zone, except for the share of picks that the zone cannot carry.
func (l *line) pickNear(z *zone, size int64, holes []span) *Instance {
	first := sort.Search(len(holes), func(i int) bool { return holes[i].start >= z.start })
	end := sort.Search(len(holes), func(i int) bool { return holes[i].start >= z.start+z.size })
	inside := z.size - sizeOf(holes[first:end])
	if inside == 0 || inside == size {
		return l.at(randomBelow(size), holes)
	}
	usable := float64(inside)
	if weightOf(l.instances[0]) == 0 {
		usable = 0
	}
	if chance := float64(random()>>11) / (1 << 53); chance*float64(z.weight) <= usable*zoneHeadroom {
		return l.at(z.start+randomBelow(inside), holes[first:end])
	}
	return l.at(randomBelow(size-inside), append(append(holes[:first:first], z.span), holes[end:]...))
}

// spansOf returns the spans in order, each once.
func (l *line) spansOf(ids []string) []span {
	if len(ids) == 0 {
		return nil
	}
	l.indexing.Do(func() {
		l.places = make(map[string]int, len(l.instances))
		for place, instance := range l.instances {
			l.places[instance.Id] = place
		}
	})
	places := make([]int, 0, len(ids))
	for _, id := range ids {
		if place, isHere := l.places[id]; isHere {
			places = append(places, place)
		}
	}
	sort.Ints(places)
	spans := make([]span, 0, len(places))
	for i, place := range places {
		if i == 0 || place != places[i-1] {
			spans = append(spans, span{l.starts[place], l.starts[place+1] - l.starts[place]})
		}
	}
	return spans
}

// at returns the instance at a point that does not count the holes.
func (l *line) at(point int64, holes []span) *Instance {
	for _, hole := range holes {
		if point >= hole.start {
			point += hole.size
		}
	}
	if l.isEven {
		return l.instances[point/l.starts[1]]
	}
	return l.instances[sort.Search(len(l.instances), func(i int) bool { return l.starts[i+1] > point })]
}

func sizeOf(spans []span) (size int64) {
	for _, each := range spans {
		size += each.size
	}
	return size
}

func randomBelow(end int64) int64 { return int64(random() % uint64(end)) }
