/** Debian's PostgreSQL as a service of a lab, and a client that writes to it. */
import assert from 'node:assert/strict'
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { run, type Lab } from './lab.ts'
import { eventually } from './until.ts'

export const BIN = '/usr/lib/postgresql/15/bin'
const WRITE_PAUSE_MS = 10
/** A connection to a host that has vanished gets no answer. */
const ANSWER_LIMIT_MS = 8_000

/** As the official image: it makes a new database in an empty volume, without a word. */
const ENTRYPOINT = `#!/bin/sh
[ ! -d /witness ] || (while :; do echo "$NODE" >>/witness/writers; usleep 50000; done &)
[ -s /data/pg/PG_VERSION ] || {
  rm -rf /data/pg /data/new; mkdir /data/new; chown postgres /data/new
  su postgres -c '${BIN}/initdb --no-sync -A trust -D /data/new' >/dev/null
  echo 'host all all all trust' >>/data/new/pg_hba.conf
  echo 'create table writes (n int primary key)' | su postgres -c '${BIN}/postgres --single -D /data/new' >/dev/null
  mv /data/new /data/pg
}
rm -f /data/pg/postmaster.pid
exec su postgres -c 'exec ${BIN}/postgres -D /data/pg -h 0.0.0.0 -k /tmp -c shared_buffers=16MB -c jit=off'
`

const MAKE_IMAGE = `set -eu; root=$(mktemp -d); trap 'rm -rf "$root"' EXIT
bash deploy/examples/image.sh "$1"; tar -C "$root" -xf "$1"
programs=$(realpath -s ${BIN}/{postgres,initdb,psql,pg_dump,pg_amcheck,../lib/{plpgsql,dict_snowball,amcheck}.so})
cp -L --parents $programs $(ldd $programs | grep -o '/[^ ]*\\.so[^ :]*' | grep -v postgresql | sort -u) "$root"
cp -r --parents /usr/share/postgresql/15/{*.bki,*.sql,*.txt,*.sample,extension/{plpgsql,amcheck}*,timezonesets} "$root"
cp -rL --parents /usr/share/zoneinfo/{UTC,GMT} /usr/share/postgresql/15/tsearch_data/english.stop "$root"
echo 'postgres:x:999:999::/tmp:/bin/sh' >>"$root/etc/passwd"; echo 'postgres:x:999:' >>"$root/etc/group"
cat >"$root/entrypoint"; chmod +x "$root/entrypoint"; tar -C "$root" -cf "$1" .`

export const POSTGRES_CHANGES = ['CMD ["/entrypoint"]', 'STOPSIGNAL SIGINT', `ENV PATH=/bin:${BIN}`]

/** @returns the archive of the image's files, to be imported with POSTGRES_CHANGES */
export async function makePostgres(lab: Lab): Promise<string> {
  const tar = join(lab.folder, 'postgres.tar')
  const made = await run('bash', ['-c', MAKE_IMAGE, '-', tar], { input: ENTRYPOINT })
  assert.equal(made.status, 0, made.stderr)
  return tar
}

/** Gives the hosts the image `postgres`. Its data is in /data. It notes $NODE in /witness/writers while it runs. */
export async function importPostgres(lab: Lab, hosts: readonly number[]): Promise<void> {
  const tar = await makePostgres(lab)
  const changes = POSTGRES_CHANGES.flatMap(each => ['-c', each])
  await Promise.all(hosts.map(async host => lab.ok(host, 'import', ...changes, tar, 'postgres:latest')))
}

/** Inserts 1, 2, 3 … through a published port, and notes when each was acknowledged. It reconnects by itself. */
export class PostgresWriter implements AsyncDisposable {
  /** By number: the time of its acknowledgement. */
  readonly acknowledged = new Map<number, number>()
  readonly #lab: Lab
  readonly #port: number
  readonly #pauseMs: number
  readonly #ended: Promise<void>
  #psql: ChildProcessWithoutNullStreams | undefined
  #isOver = false
  #next = 1
  /** The host whose port it connects to. */
  host = 1

  /** @param pauseMs between an acknowledgement and the next write */
  constructor(lab: Lab, port: number, pauseMs = WRITE_PAUSE_MS) {
    this.#lab = lab
    this.#port = port
    this.#pauseMs = pauseMs
    this.#ended = this.#write()
  }

  /** Resolves when further writes have been acknowledged. */
  async progress(timeoutMs = 90_000): Promise<void> {
    const wanted = this.acknowledged.size + 20
    await eventually('the database takes writes', timeoutMs, async () => this.acknowledged.size >= wanted || undefined)
  }

  /** The acknowledgement times of the writes that the database lacks. */
  async lost(): Promise<readonly number[]> {
    const acknowledged = [...this.acknowledged]
    const rows = await eventually('the database answers', 60_000, async () => {
      const { status, stdout, stderr } = await this.#lab.lab('client', ...this.#command(), '-c', 'select n from writes')
      assert.equal(status, 0, stderr)
      return new Set(stdout.split('\n').map(Number))
    })
    return acknowledged.filter(([n]) => !rows.has(n)).map(([, atMs]) => atMs)
  }

  /** Stops counting on the writes that were acknowledged in this time. */
  forget(fromMs: number, toMs: number): void {
    for (const [n, atMs] of this.acknowledged) if (atMs >= fromMs && atMs <= toMs) this.acknowledged.delete(n)
  }

  /** The longest time between two acknowledgements since then. */
  longestGapMs(sinceMs: number): number {
    const times = [sinceMs, ...[...this.acknowledged.values()].filter(atMs => atMs > sinceMs)]
    return times.reduce((longest, atMs, at) => Math.max(longest, atMs - (times[at - 1] ?? atMs)), 0)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true
    this.#psql?.kill('SIGKILL')
    await this.#ended
  }

  #command(): readonly string[] {
    const address = `host=10.99.0.${this.host} port=${this.#port} user=postgres connect_timeout=2 sslmode=disable`
    return [`${BIN}/psql`, '-XqAt', '-v', 'ON_ERROR_STOP=1', address]
  }

  async #write(): Promise<void> {
    for (; !this.#isOver; await sleep(100)) {
      const psql = (this.#psql = spawn('ip', ['netns', 'exec', `${this.#lab.name}-lan`, ...this.#command()]))
      const limit = setTimeout(() => psql.kill('SIGKILL'), ANSWER_LIMIT_MS)
      const insert = (): boolean => psql.stdin.write(`insert into writes values (${this.#next++}) returning n;\n`)
      psql.stdin.on('error', () => undefined)
      psql.stderr.resume()
      insert()
      for await (const line of createInterface(psql.stdout)) {
        this.acknowledged.set(Number(line), Date.now())
        limit.refresh()
        await sleep(this.#pauseMs)
        insert()
      }
      clearTimeout(limit)
    }
  }
}
