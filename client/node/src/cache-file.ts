import { randomUUID } from "node:crypto";
import { open, readFile, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { status } from "@grpc/grpc-js";
import { CairnError, messageOf } from "./errors.js";
import { Queue } from "./waiting.js";

const FORMAT = "cairn-node-1";

/** Makes a rename durable. Accepts a system or a directory that does not allow this. */
async function syncDirectory(path: string): Promise<void> {
  try {
    const directory = await open(path, "r");
    try {
      await directory.sync();
    } finally {
      await directory.close();
    }
  } catch (error) {
    if (!["EACCES", "EPERM", "EINVAL"].includes(Object(error).code)) throw error;
  }
}

/** The local copy of a watch's state, as JSON. A crash leaves the old or the new copy, never a mixture. */
export class CacheFile<T> {
  readonly #writes = new Queue();
  #unsaved: T | undefined;
  /** The last write has failed. The next `flush` repeats it once, unless there is a newer value. */
  #failed: T | undefined;
  #isResting = false;
  #pauseMs = 0;

  /** `subject` says what is watched, so that the copy of something else is refused. */
  constructor(
    private readonly path: string,
    private readonly subject: string,
    private readonly warn: (error: CairnError) => void,
  ) {}

  async load(): Promise<T | undefined> {
    try {
      const { format, subject, value } = JSON.parse(await readFile(this.path, "utf8"));
      if (format === FORMAT && subject === this.subject) return value;
      throw new Error("it is the copy of something else");
    } catch (error) {
      if (Object(error).code !== "ENOENT") this.#report("used", error);
      return undefined;
    }
  }

  save(value: T): Promise<void> {
    this.#unsaved = value;
    return this.flush();
  }

  /** Writes in the background, and then rests. Values that arrive meanwhile share the next write. */
  saveSoon(value: T, pauseMs: number): void {
    this.#unsaved = value;
    this.#pauseMs = pauseMs;
    if (this.#isResting) return;
    this.#isResting = true;
    const wake = () => {
      this.#isResting = false;
      if (this.#unsaved !== undefined) this.saveSoon(this.#unsaved, this.#pauseMs);
    };
    void this.flush().then(() => setTimeout(wake, pauseMs).unref());
  }

  flush(): Promise<void> {
    return this.#writes.run(() => this.#write());
  }

  async #write(): Promise<void> {
    const [fresh, value] = [this.#unsaved, this.#unsaved ?? this.#failed];
    if (value === undefined) return;
    this.#unsaved = this.#failed = undefined;
    const temporary = `${this.path}.${randomUUID()}`;
    try {
      const file = await open(temporary, "wx", 0o600);
      try {
        await file.writeFile(JSON.stringify({ format: FORMAT, subject: this.subject, value }));
        await file.sync();
      } finally {
        await file.close();
      }
      await rename(temporary, this.path);
      await syncDirectory(dirname(this.path));
    } catch (error) {
      this.#failed = fresh;
      this.#report("written", error);
      await rm(temporary).catch(() => {});
    }
  }

  #report(verb: string, error: unknown): void {
    this.warn(new CairnError(status.DATA_LOSS, `the cache file ${this.path} cannot be ${verb}: ${messageOf(error)}`));
  }
}
