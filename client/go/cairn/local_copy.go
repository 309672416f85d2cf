package cairn

import (
	"bufio"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// localCopy is a JSON file with the last value of a watch. A crash leaves the old or the new content.
// Problems go to OnError, because a watch works without its copy.
type localCopy struct {
	path    string // empty if the client keeps no copies
	onError func(error)
}

// localCopy names the file by a hash of subject, so that different queries never share a file.
func (c *Client) localCopy(kind string, subject any) localCopy {
	if c.options.CacheDir == "" {
		return localCopy{}
	}
	text, _ := json.Marshal(subject) // Strings and a Query always have a JSON form.
	hash := sha256.Sum256(text)
	return localCopy{filepath.Join(c.options.CacheDir, fmt.Sprintf("%s-%x.json", kind, hash[:12])), c.options.OnError}
}

func (l localCopy) load(message proto.Message) bool {
	if l.path == "" {
		return false
	}
	content, err := os.ReadFile(l.path)
	if err == nil {
		err = protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(content, message)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		l.onError(fmt.Errorf("cannot read the local copy %s: %w", l.path, err))
	}
	return err == nil
}

func (l localCopy) save(message proto.Message) {
	if l.path == "" {
		return
	}
	content, err := protojson.Marshal(message)
	if err == nil {
		err = replaceFile(l.path, content)
	}
	l.reportWrite(err)
}

func (l localCopy) reportWrite(err error) {
	if err != nil {
		l.onError(fmt.Errorf("cannot write the local copy %s: %w", l.path, err))
	}
}

// replaceFile writes a file that only its owner can read, because a configuration may hold secrets.
func replaceFile(path string, parts ...[]byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := os.CreateTemp(filepath.Dir(path), ".new-*")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	buffer := bufio.NewWriterSize(file, 64<<10)
	for _, part := range parts {
		_, _ = buffer.Write(part) // Flush returns the error.
	}
	if err := buffer.Flush(); err != nil {
		return err
	}
	if err := file.Sync(); err != nil {
		return err
	}
	if err := file.Close(); err != nil {
		return err
	}
	if err := os.Rename(file.Name(), path); err != nil {
		return err
	}
	return syncDirectory(filepath.Dir(path))
}

// syncDirectory makes a rename durable. It accepts a system or a directory that does not allow this.
func syncDirectory(path string) error {
	directory, err := os.Open(path)
	if err == nil {
		defer directory.Close()
		err = directory.Sync()
	}
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EINVAL) {
		return nil
	}
	return err
}
