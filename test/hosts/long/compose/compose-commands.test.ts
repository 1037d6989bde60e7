/** The folder's commands, `volume cp` and the guards of `shoal up`, on two nodes. The tests build on each other. */
import assert from 'node:assert/strict'
import { chownSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const COMPOSE = `
x-common: &common
  image: busybox
  pull_policy: never
  init: true
  stop_grace_period: 1s
services:
  db:
    <<: *common
    command: [sh, -c, "trap 'exit 0' TERM; echo ready; sleep 9999 & wait"]
    environment: { URL: "postgres://shop:\${PASSWORD}@db" }
    volumes: ["./data:/data", "cache:/cache"]
    deploy: { placement: { constraints: [node.hostname==h2] }, update_config: { monitor: 1s } }
  web.app:
    <<: *common
    command: sleep 9999
    deploy: { replicas: 2, update_config: { monitor: 1s } }
    volumes: ["./data/uploads:/uploads"]
  seed: { <<: *common, command: echo seeded, profiles: [tools] }
volumes: { cache: {} }
`

let lab: Lab
let folder: string
before(async () => {
  lab = await Lab.up('shoalcompose', 2)
  await lab.form(2, 1)
  folder = join(lab.folder, 'shop')
  save({ 'compose.yaml': COMPOSE, '.env': 'PASSWORD=first-Xk29\n', 'data/base/rows': 'old\n' })
  chownSync(join(folder, 'data'), 999, 998)
  symlinkSync('/etc', join(folder, 'data/link'))
  await sh(0, 'git init -q && git remote add origin https://ci:token@example.com/acme/shop.git')
})
after(async () => dispose(lab))

function save(files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
}

/** Runs a command line in the folder, without a terminal. Returns all that it printed. */
async function sh(status: number, script: string): Promise<string> {
  const env = { DOCKER_HOST: `unix://${lab.socket(1)}`, PATH: `${resolve('deploy/bin')}:${process.env['PATH']}` }
  const output = await run('sh', ['-c', `cd "$0" && { ${script}; } </dev/null 2>&1`, folder], {
    env,
    timeoutMs: 180_000,
  })
  assert.equal(output.status, status, `${script}\n${output.stdout}`)
  return output.stdout
}

test('a data folder fills a volume on the node of its service, with its owner and links', async () => {
  assert.match(await sh(0, 'shoal up -q'), /Copying \.\/data into the volume shop_data-\w+ on h2/)
  const said = await sh(
    0,
    "shoal compose exec db sh -c 'cat /data/base/rows; stat -c %u:%g /data; readlink /data/link'",
  )
  assert.equal(said, 'old\n999:998\n/etc\n')
  await sh(0, 'shoal compose exec --index 2 web.app touch /uploads/photo')
  assert.equal(await sh(0, 'shoal compose exec db ls /data/uploads'), 'photo\n')
  save({ '.gitignore': 'data\n', 'data/base/rows': 'changed here\n' })
  assert.match(
    await sh(0, 'shoal up -q'),
    /The cluster keeps the data of \.\/data \(volume shop_data-\w+\)[^]*is up, without the changes of \.\/data/,
  )
  assert.equal(await sh(0, 'shoal compose exec db cat /data/base/rows'), 'old\n')
})

test('ps, logs, run and config use the names of the file, also with flags before the command', async () => {
  assert.equal(await sh(0, "shoal compose ps --format '{{.Service}} {{.Node}}'"), 'db h2\nweb.app h2\nweb.app h2\n')
  assert.equal(await sh(0, 'cd / && shoal compose -p shop logs --no-log-prefix db'), 'ready\n')
  assert.equal(await sh(7, "shoal compose run -q --rm -e A=b web.app sh -c 'echo $A; exit 7'"), 'b\n')
  assert.equal(await sh(0, 'shoal compose -f compose.yaml --profile tools config --services'), 'db\nweb.app\nseed\n')
  assert.match(await sh(1, 'shoal compose logs web'), /has no service "web", only db, web\.app/)
})

test('up deploys only the named service, whatever its profile, and restart replaces containers', async () => {
  const ids = await sh(0, 'shoal compose ps -q')
  assert.doesNotMatch(await sh(0, 'shoal up -q seed'), /left running/)
  assert.match(await sh(0, 'shoal compose ps -a seed'), /Exited \(0\)/)
  assert.equal(await sh(0, 'shoal compose run -q seed'), 'seeded\n')
  assert.equal(await sh(0, 'shoal compose ps -q'), ids)
  await sh(0, 'shoal compose restart -q db')
  assert.equal(ids.includes(await sh(0, 'shoal compose ps -q db')), false)
})

test('the plan shows a password only on request, and a lost variable stops the deployment', async () => {
  save({ '.env': 'PASSWORD=second-Pq81\n' })
  const said = await sh(2, 'shoal up --dry-run')
  assert.match(said, /^ {4}environment\.URL: changed$/m)
  assert.doesNotMatch(said, /Xk29|Pq81/)
  assert.match(await sh(2, 'shoal up --dry-run --show-values'), /first-Xk29@db -> .*second-Pq81/)
  save({ '.env': '' })
  assert.match(await sh(1, 'shoal up -q'), /PASSWORD had a value in the last deployment[^]*add --yes/)
  save({ '.env': 'PASSWORD=first-Xk29\n' })
})

test('a dry run shows the plan of a first deployment with a host name, and leaves the ingress off', async () => {
  save({ 'site/compose.yaml': 'services: { web: { image: busybox, pull_policy: never, expose: [80] } }' })
  const command = 'cd site && shoal up --host site.example.com'
  assert.match(await sh(2, `${command} --dry-run`), /The plan leaves out host names[^]*\+ service site_web/)
  assert.match(await sh(1, command), /the HTTP ingress, which is off/)
})

test("another repository does not get the stack, and a CI job's token is not stored", async () => {
  await sh(0, 'git remote set-url origin git@example.com:acme/wiki')
  const said = await sh(1, 'shoal up -q --force-recreate')
  assert.match(said, /deployed from example\.com\/acme\/shop by \S+, and this is example\.com\/acme\/wiki/)
  assert.match(await sh(1, 'shoal compose down'), /nothing was removed: .* from another repository/)
  await sh(0, 'git remote set-url origin git@example.com:acme/shop.git')
  save({ 'other.yaml': 'services: { wiki: { image: busybox } }' })
  assert.match(await sh(1, 'shoal compose -f other.yaml down'), /has none of this file's services/)
  assert.doesNotMatch(await sh(2, 'shoal up --dry-run --force-recreate'), /deployed from/)
})

test('volume cp reaches a volume on another node, and no link leads out of it', async () => {
  save({ 'in/a/b': 'text' })
  await sh(
    0,
    'shoal volume cp in/. shop_cache:/ && shoal volume cp shop_cache:/ out && shoal volume cp shop_cache:a/b one',
  )
  assert.deepEqual(
    ['out/a/b', 'one'].map(name => readFileSync(join(folder, name), 'utf8')),
    ['text', 'text'],
  )
  assert.equal(await sh(0, 'shoal compose exec db cat /cache/a/b'), 'text')
  await sh(0, 'shoal compose exec db ln -s /etc /cache/link')
  assert.match(await sh(1, 'shoal volume cp shop_cache:link/passwd stolen'), /has no file or folder/)
  assert.equal(statSync(join(folder, 'stolen'), { throwIfNoEntry: false }), undefined)
  assert.match(await sh(1, 'shoal volume cp in shop_missing:/'), /has no sticky volume shop_missing/)
})

test('a service without restart returns after its host has stopped it while the daemon was down', async () => {
  const id = await sh(0, 'shoal compose ps -q db')
  await lab.lab('kill', '2')
  const home = join(lab.folder, 'h2')
  const flags = [
    '--data-root',
    join(home, 'data'),
    '--exec-root',
    join(home, 'exec'),
    '--cgroup-parent',
    `/${lab.name}-lab/h2`,
  ]
  const stopped = await lab.lab('exec', '2', resolve('deploy/bin/shoal'), 'daemon', '--stop-containers', ...flags)
  assert.equal(stopped.status, 0, stopped.stderr)
  await lab.start(2)
  await eventually(
    'db runs again',
    90_000,
    async () => {
      const now = await sh(0, "shoal compose ps --format '{{.State}} {{.ID}}' db")
      return (now.startsWith('running') && !now.includes(id)) || undefined
    },
    500,
  )
})

test('compose down keeps the volumes, and -v removes all but those of folders, also afterwards', async () => {
  // The flag is none of the daemon's, so that a broken guard stops nothing either.
  assert.match(await sh(1, 'shoal down --volumes'), /Nothing was stopped[^]*shoal compose down[^]*shoal down --force/)
  await sh(0, 'shoal compose down')
  assert.match(await sh(0, 'shoal volume status'), /^shop_cache /m)
  assert.match(await sh(0, 'shoal compose down -v'), /Removing volume shop_cache/)
  assert.match((await lab.ok(2, 'volume', 'ls', '-q')).match(/^shop_[\w-]+$/gm)?.join() ?? '', /^shop_data-\w+$/)
})

test('a job that has failed for a cause outside the folder runs again at the next up', async () => {
  const common = 'image: busybox, pull_policy: never, init: true, stop_grace_period: 1s'
  save({
    'job/compose.yaml': `
      services:
        migrate: { ${common}, command: "sh -c 'echo run >>/db/runs; test -e /db/ready'", volumes: ["db:/db"] }
        web: { ${common}, command: sleep 9999, depends_on: { migrate: { condition: service_completed_successfully } } }
      volumes: { db: {} }`,
  })
  await sh(1, 'cd job && shoal up -q')
  assert.match(await sh(1, 'cd job && shoal compose restart web'), /job_migrate.*shoal up runs it again/)
  await sh(0, 'cd job && shoal compose run migrate touch /db/ready')
  assert.match(await sh(0, 'cd job && shoal up -q'), /starts again[^]*job is up/)
  assert.equal(await sh(0, 'shoal volume cp job_db:runs - | tar -xO'), 'run\nrun\n')
})

test('an update loses no request to a slow server that declares no health check or port', async () => {
  const file = (version: string): string => `
    x-common: &common { image: busybox, pull_policy: never, init: true, stop_grace_period: 1s }
    services:
      app:
        <<: *common
        command: sh -c 'sleep 6; echo ${version} >/tmp/index.html; exec httpd -f -p 8000 -h /tmp'
      proxy:
        <<: *common
        depends_on: [app]
        command: >-
          sh -c 'until wget -qO- app:8000; do sleep 1; done 2>/dev/null;
          while sleep 0.1; do wget -qO- app:8000; done'`
  const log = async (): Promise<string> => sh(0, 'cd slow && shoal compose logs --no-log-prefix proxy | uniq')
  for (const version of ['one', 'two']) {
    save({ 'slow/compose.yaml': file(version) })
    await sh(0, 'cd slow && shoal up -q')
    await eventually(`the proxy gets ${version}`, 60_000, async () => (await log()).includes(version) || undefined, 500)
  }
  assert.match(await log(), /^((one|two)\n)+$/)
})

test('neither the next up nor a rollback cuts off a migration, and the log of a failed one stays', async () => {
  const common = 'image: busybox, pull_policy: never, init: true, stop_grace_period: 1s'
  const script = 'echo begin$V | tee -a /db/log; sleep $${S:-0}; echo end$V >>/db/log; exit $${F:-0}'
  save({
    'long/compose.yaml': `
      services:
        migrate: { ${common}, command: "sh -c '${script}'", environment: [S=$S, F=$F], volumes: ["db:/db"] }
        web: { ${common}, command: sleep 999$V, depends_on: { migrate: { condition: service_completed_successfully } } }
      volumes: { db: {} }`,
  })
  const inFolder = async (status: number, line: string): Promise<string> =>
    sh(status, `cd long && export S= F= && ${line}`)
  const untilBegun = (version: number): string =>
    `until shoal volume cp long_db:log - | grep -q begin${version}; do sleep 0.3; done`
  await inFolder(0, 'V=1 shoal up -q')
  await inFolder(0, `V=2 S=15 shoal up -d && ${untilBegun(2)} && V=3 shoal up -q`)
  await inFolder(0, `V=4 S=5 shoal up -d && ${untilBegun(4)} && shoal stack rollback long`)
  assert.match(await inFolder(1, 'V=5 F=1 shoal up -q'), /was rolled back to revision 5/)
  const log = await inFolder(0, 'shoal volume cp long_db:log - | tar -xO | xargs')
  assert.equal(log, 'begin1 end1 begin2 end2 begin3 end3 begin4 end4 begin5 end5\n')
  assert.match(await inFolder(0, 'V=5 shoal compose logs migrate'), /begin5/)
})

test('constraints that let a service leave the node of its host path need consent', async () => {
  const file = (deploy: string): string =>
    `services: { db: { image: busybox, pull_policy: never, volumes: ["${folder}/srv:/srv"], deploy: { ${deploy} } } }`
  save({ 'host/compose.yaml': file('') })
  assert.match(await sh(0, 'cd host && shoal up -d'), /is a path of node h1/)
  save({ 'host/compose.yaml': file('placement: { constraints: [node.role==worker] }') })
  assert.match(await sh(1, 'cd host && shoal up -d'), /host_db may leave node h1[^]*add --yes/)
})

test('a drain lets a migration finish', async () => {
  const common = 'image: busybox, pull_policy: never, init: true, stop_grace_period: 1s'
  save({
    'drain/compose.yaml': `
      services:
        migrate:
          { ${common}, command: "sh -c 'touch /db/ran; sleep 10; touch /db/done'",
            volumes: ["${folder}/ran:/db"], deploy: { placement: { constraints: [node.hostname==h2] } } }
        web: { ${common}, command: sleep 999, depends_on: { migrate: { condition: service_completed_successfully } } }`,
    'ran/.keep': '',
  })
  const running = "shoal compose -p drain ps --format '{{.State}}' migrate | grep -q running && test -e ran/ran"
  const [said] = await Promise.all([
    sh(0, 'cd drain && shoal up -q'),
    sh(0, `until ${running}; do sleep 0.3; done; shoal node update -y --detach=false --availability drain h2`),
  ])
  assert.match(said, /drain is up/)
  await sh(0, 'test -e ran/done')
  await lab.ok(1, 'node', 'update', '--availability', 'active', 'h2')
})
