/** How much `shoal up` prints, for the Compose file of deploy/examples/shop with busybox in place of its programs. */
import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../support/lab-project.ts'
import { Lab, run } from '../../support/lab.ts'

/** The package's own types would bring those of the DOM into the whole project. */
interface Terminal {
  readonly buffer: { readonly active: { length: number; getLine(row: number): { translateToString(): string } } }
  write(data: string, done: () => void): void
}
const xterm = createRequire(import.meta.url)('@xterm/xterm') as { Terminal: new (options: object) => Terminal }

const [ROWS, COLUMNS] = [24, 100]
const DOCKERFILE = 'FROM busybox\nWORKDIR /app\nCOPY code .\nRUN cat code\nCMD ["sh", "code"]\n'
const SERVES = 'exec httpd -f -p 8000'

let lab: Lab
let shop: LabProject

before(async () => {
  lab = await Lab.up('shoaloutput', 1)
  await lab.form(1, 1)
  shop = new LabProject(lab, 'shop')
  const healthcheck = { test: 'true', interval: '1s' }
  const healthy = { condition: 'service_healthy' }
  const depends_on = { db: healthy, redis: healthy, migrate: { condition: 'service_completed_successfully' } }
  const app = { build: '.', init: true, restart: 'unless-stopped', depends_on }
  const store = (volume: string) => ({ ...SLEEPER, restart: 'unless-stopped', volumes: [volume], healthcheck })
  shop.save({
    services: {
      web: { ...app, ports: ['8080:8000'], healthcheck },
      worker: { ...app, command: 'sleep 900' },
      migrate: { build: '.', command: 'sleep 1', depends_on: { db: healthy } },
      db: store('data:/data'),
      redis: store('./queue:/data'),
    },
    volumes: { data: {} },
  })
  shop.save(DOCKERFILE, 'Dockerfile')
  shop.save(SERVES, 'code')
  await shop.run('up')
})
after(async () => dispose(lab))

async function inLog(words: string, status = 0): Promise<readonly string[]> {
  return (await shop.run(words, status, { BUILDKIT_PROGRESS: '' })).split('\n')
}

/** The rows that the command leaves on a terminal, with those that have scrolled off. */
async function onTerminal(words: string, expected = 0, project = shop): Promise<readonly string[]> {
  const env = { DOCKER_HOST: `unix://${lab.socket(1)}`, TERM: 'xterm', BUILDKIT_PROGRESS: '' }
  const line = `stty rows ${ROWS} cols ${COLUMNS}; cd ${project.folder}; ${project.program} ${words}`
  const { status, stdout } = await run('script', ['-qec', line, '/dev/null'], { env, timeoutMs: 300_000 })
  assert.equal(status, expected, stdout)
  const terminal = new xterm.Terminal({ rows: ROWS, cols: COLUMNS })
  await new Promise<void>(resolve => terminal.write(stdout, resolve))
  const { active } = terminal.buffer
  const rows = Array.from({ length: active.length }, (_, row) => active.getLine(row).translateToString().trimEnd())
  return rows.join('\n').trimEnd().split('\n')
}

test('a change of the code leaves at most 15 lines on a terminal, and 30 in a log', async t => {
  for (const [up, linesMax] of [
    [onTerminal, 15],
    [inLog, 30],
  ] as const) {
    shop.save(`${SERVES} # ${linesMax}`, 'code')
    const lines = await up('up')
    t.diagnostic(`${lines.length} lines`)
    assert(lines.length <= linesMax, lines.join('\n'))
    assert.match(lines.join('\n'), /^Built shop_migrate, shop_web, shop_worker in [^]*^Plan: /m)
    assert.match(lines.join('\n'), /^shop_web: 1 of 1, done$[^]*^shop is up \(revision \d\)\n {2}shop_web +http:/m)
  }
})

test('an unchanged up leaves at most 5 lines, and --progress plain shows everything', async t => {
  for (const up of [onTerminal, inLog]) {
    const lines = await up('up')
    t.diagnostic(`${lines.length} lines`)
    assert(lines.length <= 5, lines.join('\n'))
    assert.match(lines.join('\n'), /^shop is up to date/m)
  }
  assert.match((await inLog('up --progress plain')).join('\n'), /RUN cat code[^]*CACHED[^]*^shop_db: 1 of 1, done/m)
})

test('a failed build shows its cause on the last screen, and a log has all of its output', async () => {
  shop.save(`${DOCKERFILE}RUN seq 50; echo "no $((40 + 2)) here"; exit 1\n`, 'Dockerfile')
  const [screen, log] = [await onTerminal('up', 1), await inLog('up', 1)]
  for (const lines of [screen, log])
    assert.match(lines.slice(-ROWS).join('\n'), /no 42 here[^]*building the image shop_\w+ failed/)
  assert.match(log.join('\n'), /^#\d+ [\d.]+ 2$/m)
  shop.save(DOCKERFILE, 'Dockerfile')
})

test('a failed start shows its cause on the last screen, also after the rollback', async () => {
  for (const up of [onTerminal, inLog]) {
    shop.save(`seq 50; echo no database; exit 3 # ${up.name}`, 'code')
    const screen = (await up('up', 1)).slice(-ROWS).join('\n')
    assert.match(screen, /^ {2}no database$/m)
    assert.match(screen, /shop_web failed to start: [^]*exit \(3\)[^]*was rolled back to revision/)
  }
})

test("on a terminal, --host takes its port from the built image's EXPOSE", async () => {
  const site = new LabProject(lab, 'site')
  site.save({ services: { web: { build: '.', init: true } } })
  site.save('FROM busybox\nEXPOSE 8000\nCMD ["httpd", "-f", "-p", "8000"]\n', 'Dockerfile')
  await site.run('swarm update --http-ingress=true')
  assert.match((await onTerminal('up --detach --host site.test', 0, site)).join('\n'), /site is being deployed/)
})
