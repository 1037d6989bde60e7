/** Ways in which real programs start, and what their users want of each. Programs are scripts for Busybox. */
import type { Kind, Outcome } from './outcomes.ts'

export interface Service {
  /** `serve [STATUS [ADDRESS]]` is its web server, on port 8000. */
  readonly program: string
  /** `web` has a HEALTHCHECK for port 8000. `postgres` has the name and the entrypoint of the official image. */
  readonly image?: 'web' | 'postgres'
  /** Further keys of the Compose file. */
  readonly keys?: object
}

export interface Wanted {
  readonly outcome: Outcome
  readonly withinSeconds?: number
  /** Alternatives, of which `up` must print one unless it succeeds. */
  readonly says?: readonly string[]
}

export interface Start extends Service {
  readonly name: string
  readonly description: string
  readonly kind: Kind
  /** An update replaces a version that serves. A crash befalls this program once it has served. */
  readonly occasion: 'first deployment' | 'update' | 'crash'
  /** How it is reached. The default is a published port, which also stands in for a route under Compose. */
  readonly address?: 'route' | 'none'
  readonly hasVisitors?: true
  /** The status with which it serves, if not 200. */
  readonly status?: number
  /** The program that an update replaces, if not `serve`. */
  readonly oldProgram?: string
  /** Runs in the container, in place of a crash of its server. */
  readonly fault?: string
  /** Its container must not be stopped, as that would leave its work half done. */
  readonly mustFinish?: true
  /** The user deploys with `--no-rollback`, and answers a failure with `service rollback --last-good`. */
  readonly isRolledBackByHand?: true
  /** The service `db`. An update replaces it only if it `changes`. */
  readonly db?: Service & { readonly changes?: true }
  /** In seconds: the labels `shoal.update.listen-timeout` and `shoal.update.progress-timeout`. */
  readonly timeouts?: { readonly listen?: number; readonly progress?: number }
  readonly wanted: Wanted
  /** A known shortfall: the test accepts this in place of what is wanted, and the page gives the reason. */
  readonly known?: Wanted & { readonly reason: string }
}

export const HEALTH_TEST = 'test ! -e /tmp/ill && wget -qO- 127.0.0.1:8000/health'
const CHECK = { healthcheck: { test: HEALTH_TEST, interval: '5s', retries: 3 } }
const VOLUME = { volumes: ['data:/data'] }
const DATABASE = { ...CHECK, volumes: ['data:/var/lib/postgresql/data'] }
/** Spares the machine. The program still computes whenever it may. */
const SLOW_CPU = { cpus: 0.15 }
const NEEDS_DB = { depends_on: ['db'] }
/** Good and bad starts that look alike share these, so that no label tells them apart. */
const SHORT = { listen: 20, progress: 100 }
const SHORTER = { listen: 20, progress: 30 }

const SERVES: Wanted = { outcome: 'serves' }
const LISTEN = 'shoal.update.listen-timeout'
const PROGRESS = 'shoal.update.progress-timeout'
const ANY_DEADLINE = ['start_period', LISTEN, PROGRESS]

const rolledBack = (withinSeconds: number, ...says: readonly string[]): Wanted => ({
  outcome: 'rolled back',
  withinSeconds,
  ...(says.length > 0 && { says }),
})
/** It goes by the clock, since counted steps take longer on a crowded machine. */
const eachSecond = (seconds: number, step: string): string =>
  `sleep ${seconds} & end=$!; i=0; while [ -e /proc/$end ]; do i=$((i + 1)); ${step}; sleep 1; done`
const supervised = (child: string, log: string): string =>
  `while :; do sh -c '${child}; echo "cannot start: bad setting"; exit 1' >>${log}; sleep 1; done`
/** Writes 1 MB a second. */
const imports = (seconds: number, folder: string): string =>
  eachSecond(seconds, `dd if=/dev/zero of=${folder}/table bs=64k count=16 conv=fsync 2>/dev/null`)
const LOADS_RUNTIME = 'dd if=/runtime of=/dev/null bs=1M 2>/dev/null'
const RETRIES_FOR_EVER = 'while :; do echo "no connection, retrying" >>/data/app.log; sleep 1; done'
const AWAITS_DB = 'until nc -w 2 db 8000 </dev/null; do sleep 1; done'
const SILENT_DB: Service = { program: 'exec nc -ll -p 8000 -e sh -c "read -r seconds && sleep \\$seconds"' }
const statement = (seconds: number): string =>
  `until nc db 8000 -e sh -c 'echo ${seconds}; read -r result; true'; do sleep 1; done; exec serve`
/** Counts the application's starts, since only Compose keeps a container's files over a restart. */
const COUNTER: Service = { program: 'exec nc -ll -p 8000 -e sh -c "echo >>/tmp/starts; wc -l </tmp/starts"' }
const atSecondStart = (script: string): string =>
  `until n=$(nc db 8000 -e sh -c 'cat >/tmp/n' && cat /tmp/n) && [ -n "$n" ]; do sleep 1; done
  if [ "$n" = 2 ]; then ${script}; fi; exec serve`

const GOOD_STARTS: readonly Start[] = [
  {
    name: 'plain',
    description: 'A server listens at once',
    kind: 'good',
    occasion: 'update',
    address: 'route',
    hasVisitors: true,
    program: 'exec serve',
    wanted: { outcome: 'serves', withinSeconds: 60 },
  },
  {
    name: 'new-database',
    description: 'It exits without its database, which is `service_healthy` and changes too',
    kind: 'good',
    occasion: 'update',
    program: 'sleep 2; timeout 3 wget -qO- db:8000/health && exec serve',
    keys: { depends_on: { db: { condition: 'service_healthy' } } },
    db: {
      program: 'sleep 15; exec serve',
      changes: true,
      keys: {
        volumes: ['db:/data'],
        expose: ['8000'],
        healthcheck: { test: HEALTH_TEST, interval: '2s', start_period: '60s' },
      },
    },
    wanted: SERVES,
  },
  {
    name: 'restarts-until-ready',
    description: 'It exits until its database is ready, after 45 s',
    kind: 'good',
    occasion: 'first deployment',
    program: 'nc -w 2 db 8000 </dev/null && exec serve',
    keys: NEEDS_DB,
    db: { program: `${imports(45, '/data')}; exec serve`, keys: { volumes: ['db:/data'], expose: ['8000'] } },
    wanted: SERVES,
  },
  {
    name: 'computes',
    description: 'It computes for 90 s, with no `start_period`',
    kind: 'good',
    occasion: 'update',
    program: `timeout 90 sh -c 'while :; do :; done'; exec serve`,
    keys: { ...CHECK, ...SLOW_CPU },
    wanted: { outcome: 'serves', says: ['start_period'] },
  },
  {
    name: 'retries',
    description: 'It retries a dependency for 90 s, with no `start_period`',
    kind: 'good',
    occasion: 'first deployment',
    program: `${AWAITS_DB}; exec serve`,
    keys: CHECK,
    db: { program: 'sleep 90; exec serve' },
    wanted: { outcome: 'serves', says: ['start_period'] },
    known: {
      outcome: 'fails, serves',
      says: ['start_period'],
      reason: 'Without `depends_on`, it looks like a version that retries for ever',
    },
  },
  {
    name: 'start-period',
    description: 'It is idle for 80 s, within its `start_period`',
    kind: 'good',
    occasion: 'update',
    program: 'sleep 80; exec serve',
    keys: { healthcheck: { ...CHECK.healthcheck, start_period: '2m' } },
    timeouts: { listen: 20, progress: 40 },
    wanted: SERVES,
  },
  {
    name: 'many-files',
    description: 'Its entrypoint imports files for 80 s, each by a short process',
    kind: 'good',
    occasion: 'update',
    mustFinish: true,
    program: `${eachSecond(80, 'dd if=/runtime of=/data/$i bs=16k count=1 2>/dev/null')}; exec serve`,
    keys: { ...CHECK, ...VOLUME },
    timeouts: SHORTER,
    wanted: { outcome: 'waits, serves' },
  },
  {
    name: 'trickle',
    description: 'One process imports 4 KB a second for 80 s',
    kind: 'good',
    occasion: 'update',
    mustFinish: true,
    program: `${eachSecond(80, 'printf %4096s row >>/data/rows')}; exec serve`,
    keys: VOLUME,
    timeouts: SHORT,
    wanted: SERVES,
  },
  {
    name: 'first-import',
    description: 'It imports a line a second for 40 s, longer than its check allows',
    kind: 'good',
    occasion: 'first deployment',
    mustFinish: true,
    program: `${eachSecond(40, 'echo $i >>/data/rows')}; exec serve`,
    keys: { ...CHECK, ...VOLUME },
    wanted: SERVES,
  },
  {
    name: 'database-import',
    description: 'A database imports 1 MB a second for 110 s',
    kind: 'good',
    occasion: 'first deployment',
    mustFinish: true,
    image: 'postgres',
    program: `${imports(110, '/var/lib/postgresql/data')}; exec serve`,
    keys: DATABASE,
    timeouts: { listen: 20, progress: 40 },
    wanted: { outcome: 'waits, serves', says: ['logs'] },
  },
  {
    name: 'hour-of-import',
    description: 'It converts its data at 1 MB a second for an hour',
    kind: 'good',
    occasion: 'update',
    mustFinish: true,
    program: `${imports(3600, '/data')}; exec serve`,
    keys: { ...CHECK, ...VOLUME },
    timeouts: { listen: 20, progress: 40 },
    wanted: { outcome: 'waits', says: ['rollback'] },
  },
  {
    name: 'reading-migration',
    description: 'A migration only reads, 12 MB a second from its database, for 110 s',
    kind: 'good',
    occasion: 'update',
    mustFinish: true,
    program: 'until nc db 8000 -e receive 110; do sleep 1; done; exec serve',
    keys: { ...CHECK, ...NEEDS_DB },
    db: { program: 'exec nc -ll -p 8000 -e cat /dev/zero' },
    timeouts: { listen: 20, progress: 40 },
    wanted: { outcome: 'waits, serves' },
  },
  {
    name: 'long-statement',
    description: 'A migration waits 80 s for one SQL statement',
    kind: 'good',
    occasion: 'update',
    mustFinish: true,
    program: statement(80),
    keys: { ...CHECK, ...NEEDS_DB },
    db: SILENT_DB,
    timeouts: SHORT,
    wanted: { outcome: 'serves', says: [PROGRESS] },
  },
  {
    name: 'peers',
    description: 'Two servers are healthy once each has reached the other, within their `start_period`',
    kind: 'good',
    occasion: 'first deployment',
    program: 'httpd -p 9000 -h /etc; until timeout 3 wget -qO- db:9000/group; do sleep 1; done; exec serve',
    keys: { healthcheck: { ...CHECK.healthcheck, start_period: '2m' } },
    db: {
      program: 'httpd -p 9000 -h /etc; until timeout 3 wget -qO- app:9000/group; do sleep 1; done; exec serve',
      keys: { healthcheck: { ...CHECK.healthcheck, start_period: '2m' } },
    },
    wanted: SERVES,
  },
  {
    name: 'inherited-check',
    description: "A worker inherits its image's `HEALTHCHECK` for the web port",
    kind: 'good',
    occasion: 'first deployment',
    address: 'none',
    mustFinish: true,
    image: 'web',
    program: 'exec sleep 3600',
    timeouts: { progress: 100 },
    wanted: { outcome: 'fails, serves', says: ['disable: true'] },
  },
  {
    name: 'exits-with-0',
    description: 'A worker with `restart: always` exits with 0 every 3 s',
    kind: 'good',
    occasion: 'update',
    address: 'none',
    oldProgram: 'exec sleep 3600',
    program: 'sleep 3',
    wanted: SERVES,
    known: {
      outcome: 'rolled back',
      says: ['update_config.monitor'],
      reason: 'It looks like a worker that prints its usage and exits, which must not replace a good one',
    },
  },
  {
    name: 'maintenance',
    description: 'It answers 503 with `Retry-After`',
    kind: 'good',
    occasion: 'update',
    address: 'route',
    hasVisitors: true,
    status: 503,
    program: 'exec serve 503',
    wanted: SERVES,
  },
  {
    name: 'still-500',
    description: 'It answers 500, as the old version did',
    kind: 'good',
    occasion: 'update',
    address: 'route',
    status: 500,
    oldProgram: 'exec serve 500',
    program: 'exec serve 500',
    wanted: SERVES,
  },
]

const BAD_STARTS: readonly Start[] = [
  {
    name: 'exits',
    description: 'It exits with 1 after 2 s',
    kind: 'bad',
    occasion: 'update',
    program: 'sleep 2; exit 1',
    wanted: rolledBack(60),
  },
  {
    name: 'supervised',
    description: 'A supervisor restarts a child that dies at once, and logs to the volume',
    kind: 'bad',
    occasion: 'update',
    program: supervised('true', '/data/app.log'),
    keys: { ...CHECK, ...VOLUME },
    timeouts: { listen: 20 },
    wanted: rolledBack(130, ...ANY_DEADLINE),
  },
  {
    name: 'supervised-no-volume',
    description: 'The same, with its log in the container',
    kind: 'bad',
    occasion: 'update',
    program: supervised('true', '/tmp/app.log'),
    keys: CHECK,
    timeouts: { listen: 20 },
    wanted: rolledBack(130, ...ANY_DEADLINE),
  },
  {
    name: 'supervised-heavy',
    description: 'A supervisor restarts a child that reads 24 MB, dies, and logs to the volume',
    kind: 'bad',
    occasion: 'update',
    program: supervised(LOADS_RUNTIME, '/data/app.log'),
    keys: { ...CHECK, ...VOLUME },
    timeouts: SHORTER,
    wanted: rolledBack(150, ...ANY_DEADLINE),
  },
  {
    name: 'supervised-first',
    description: 'A supervisor restarts a child that dies at once, and logs to a new volume',
    kind: 'bad',
    occasion: 'first deployment',
    program: supervised('true', '/data/app.log'),
    keys: VOLUME,
    timeouts: SHORT,
    wanted: { outcome: 'fails', withinSeconds: 150, says: [LISTEN, PROGRESS] },
  },
  {
    name: 'retries-for-ever',
    description: 'One process retries for ever, and logs a line a second to the volume',
    kind: 'bad',
    occasion: 'update',
    program: RETRIES_FOR_EVER,
    keys: VOLUME,
    timeouts: SHORT,
    wanted: rolledBack(150, LISTEN, PROGRESS),
  },
  {
    name: 'busy-loop',
    description: 'It computes for ever',
    kind: 'bad',
    occasion: 'update',
    program: `exec sh -c 'while :; do :; done'`,
    keys: { ...CHECK, ...SLOW_CPU },
    timeouts: SHORT,
    wanted: rolledBack(150, ...ANY_DEADLINE),
  },
  {
    name: 'locked-statement',
    description: 'A migration waits for ever for a lock in its database',
    kind: 'bad',
    occasion: 'update',
    program: statement(3600),
    keys: { ...CHECK, ...NEEDS_DB },
    db: SILENT_DB,
    timeouts: SHORT,
    wanted: rolledBack(150, PROGRESS),
  },
  {
    name: 'never-listens',
    description: 'It is idle, and never listens',
    kind: 'bad',
    occasion: 'update',
    program: 'exec sleep 3600',
    timeouts: SHORT,
    wanted: rolledBack(70, LISTEN),
  },
  {
    name: 'loopback',
    description: 'It listens on 127.0.0.1, where its check passes',
    kind: 'bad',
    occasion: 'update',
    program: 'exec serve 200 127.0.0.1',
    keys: CHECK,
    timeouts: SHORT,
    wanted: rolledBack(70, '127.0.0.1'),
  },
  {
    name: 'loopback-first',
    description: 'It listens on 127.0.0.1',
    kind: 'bad',
    occasion: 'first deployment',
    program: 'exec serve 200 127.0.0.1',
    timeouts: SHORT,
    wanted: { outcome: 'fails', withinSeconds: 70, says: ['127.0.0.1'] },
  },
  {
    name: 'quiet-500',
    description: 'It answers only 500',
    kind: 'bad',
    occasion: 'update',
    address: 'route',
    program: 'exec serve 500',
    wanted: rolledBack(100, '500'),
  },
  {
    name: 'visited-500',
    description: 'It answers only 500',
    kind: 'bad',
    occasion: 'update',
    address: 'route',
    hasVisitors: true,
    program: 'exec serve 500',
    wanted: rolledBack(100, '500', '5xx'),
  },
  {
    name: 'silent',
    description: 'It accepts connections, and never answers',
    kind: 'bad',
    occasion: 'update',
    address: 'route',
    program: 'exec nc -ll -p 8000 -e sleep 600',
    wanted: rolledBack(120, 'answer'),
  },
  {
    name: 'silent-by-hand',
    description: 'The same with `--no-rollback`, followed by `service rollback --last-good`',
    kind: 'bad',
    occasion: 'update',
    address: 'route',
    isRolledBackByHand: true,
    program: 'exec nc -ll -p 8000 -e sleep 600',
    wanted: rolledBack(140, 'answer'),
  },
]

const RESTARTS: readonly Start[] = [
  {
    name: 'hang',
    description: 'It hangs, and another restart cures it',
    kind: 'good',
    occasion: 'crash',
    program: atSecondStart('exec sleep 3600'),
    keys: { ...CHECK, ...NEEDS_DB },
    db: COUNTER,
    wanted: { outcome: 'serves', withinSeconds: 80 },
  },
  {
    name: 'hang-with-log',
    description: 'It retries and logs to the volume, and another restart cures it',
    kind: 'good',
    occasion: 'crash',
    program: atSecondStart(RETRIES_FOR_EVER),
    keys: { ...CHECK, ...VOLUME, ...NEEDS_DB },
    db: COUNTER,
    timeouts: { listen: 20, progress: 40 },
    wanted: SERVES,
  },
  {
    name: 'recovery',
    description: 'A database replays its log at 1 MB a second for 80 s',
    kind: 'good',
    occasion: 'crash',
    mustFinish: true,
    image: 'postgres',
    program: atSecondStart(imports(80, '/var/lib/postgresql/data')),
    keys: { ...DATABASE, ...NEEDS_DB },
    db: COUNTER,
    timeouts: { listen: 20, progress: 40 },
    wanted: SERVES,
  },
  {
    name: 'ill-for-a-while',
    description: 'With `restart: "no"`, its check fails for 40 s in place of a crash',
    kind: 'good',
    occasion: 'crash',
    program: 'exec serve',
    fault: 'touch /tmp/ill; sleep 40; rm /tmp/ill',
    keys: { ...CHECK, restart: 'no' },
    wanted: SERVES,
    known: { outcome: 'stays down', reason: 'A node stops every task that turns unhealthy, as in Docker Swarm' },
  },
]

export const STARTS: readonly Start[] = [...GOOD_STARTS, ...BAD_STARTS, ...RESTARTS]
