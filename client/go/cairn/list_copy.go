package cairn

import (
	"sync"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
)

// The file rests after each write, and a long list longer. Writing then takes a small share of the CPU.
const (
	leastCopyPause       = 500 * time.Millisecond
	copyPausePerInstance = 500 * time.Microsecond
)

// listCopy writes the local copy of a service in the background, so that the watch never waits for the disk.
type listCopy struct {
	localCopy

	mutex     sync.Mutex
	unsaved   []*Instance // nil if the file is current
	isResting bool        // a write is due after the pause

	writing sync.Mutex
	failed  []*Instance // the next flush tries it once more, unless there is a newer list
	saved   []*Instance
	texts   [][]byte // of saved, because JSON is slow to make
}

// saveSoon needs a list that is ordered by id.
func (l *listCopy) saveSoon(list []*Instance) {
	if l.path == "" {
		return
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.unsaved = append([]*Instance{}, list...)
	if !l.isResting {
		l.isResting = true
		go l.saveAndRest()
	}
}

func (l *listCopy) saveAndRest() {
	l.mutex.Lock()
	count := len(l.unsaved)
	l.isResting = l.unsaved != nil
	isDue := l.isResting
	l.mutex.Unlock()
	if !isDue {
		return
	}
	l.flush()
	pause := time.Duration(count) * copyPausePerInstance
	if pause < leastCopyPause {
		pause = leastCopyPause
	}
	time.AfterFunc(pause, l.saveAndRest)
}

// flush returns when the file has the last list.
func (l *listCopy) flush() {
	// OnError may close the client, which flushes too, so it must run without the lock.
	l.reportWrite(l.write())
}

func (l *listCopy) write() (err error) {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.mutex.Lock()
	fresh := l.unsaved
	l.unsaved = nil
	l.mutex.Unlock()
	list := fresh
	if list == nil {
		list = l.failed
	}
	if l.failed = nil; list == nil {
		return nil
	}
	defer func() {
		if err != nil {
			l.failed = fresh
		}
	}()
	if err := l.encode(list); err != nil {
		return err
	}
	parts := append(make([][]byte, 0, len(l.texts)+2), []byte(`{"instances":[`))
	parts = append(append(parts, l.texts...), []byte("]}"))
	if len(list) > 0 {
		parts[1] = parts[1][1:]
	}
	return replaceFile(l.path, parts...)
}

// encode keeps the texts of the instances that have not changed. Each text begins with a comma.
func (l *listCopy) encode(list []*Instance) error {
	texts := make([][]byte, len(list))
	old := 0
	for place, instance := range list {
		for old < len(l.saved) && l.saved[old] != instance && l.saved[old].GetId() <= instance.GetId() {
			old++
		}
		if old < len(l.saved) && l.saved[old] == instance {
			texts[place] = l.texts[old]
			old++
			continue
		}
		text, err := protojson.Marshal(instance)
		if err != nil {
			return err
		}
		texts[place] = append([]byte{','}, text...)
	}
	l.saved, l.texts = list, texts
	return nil
}
