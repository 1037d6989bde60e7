/** Sticky volumes on real hosts: placement, moves, copies and their refusals. */
import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, afterEach, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { bash, describeFiles, hostNumber, MAKE_FILES, VolumeLab, WAIT_MS } from '../../../support/volume-lab.ts'

/** Host 1 manages and takes no tasks. The volumes of host 4 are on a small XFS, which has reflinks. */
const XFS_HOST = 4
const NOT_XFS = ['--constraint', `node.hostname!=h${XFS_HOST}`]
let lab: Lab
let cluster: VolumeLab

before(async () => {
  lab = await Lab.up('shoalmoves', 3, { idleHosts: 1 })
  const mount =
    'truncate -s 320M "$0/disk"; mkfs.xfs -q "$0/disk"; mkdir -p "$0/data/volumes"; mount -o loop "$0/disk" "$_"'
  assert.equal((await lab.lab('exec', '4', 'bash', '-ec', mount, join(lab.folder, 'h4'))).stderr, '')
  await lab.start(XFS_HOST)
  await lab.importBusybox([XFS_HOST])
  await lab.form(4, 1)
  cluster = new VolumeLab(lab)
  await cluster.docker('node', 'update', '--availability', 'pause', 'h1')
  await cluster.docker('swarm', 'update', '--dispatcher-heartbeat', '2s')
})
afterEach(async () => {
  const services = (await cluster.docker('service', 'ls', '-q')).split('\n').filter(id => id !== '')
  if (services.length > 0) await cluster.docker('service', 'rm', ...services)
})
after(async () => dispose(lab))

const other = (host: number): number => 5 - host
const read = (host: number, name: string, file: string): string =>
  readFileSync(join(cluster.dataOf(host, name), file), 'utf8')

async function untilIdle(host: number): Promise<void> {
  await eventually(
    `h${host} has no containers`,
    WAIT_MS,
    async () => (await lab.ok(host, 'ps', '-aq')) === '' || undefined,
  )
}

/** The data of the volume's copy on that host. */
function copyOf(host: number, id: string): string {
  const folder = join(cluster.volumesFolder(host), '.trees', id)
  return join(folder, readdirSync(folder).find(tree => existsSync(join(folder, tree, 'tree.json'))) ?? '', 'data')
}

async function untilOneCopy(host: number, id: string): Promise<void> {
  const trees = (): readonly string[] => readdirSync(join(cluster.volumesFolder(host), '.trees', id))
  await eventually('only a copy and a spare are left', WAIT_MS, async () => {
    return (trees().length === 2 && trees().includes('spare')) || undefined
  })
}

test('a move keeps owners, modes, links, holes, attributes and ACLs, and sets the old data aside', async () => {
  await cluster.create('files', ['files,volume-label=team=a'], ...NOT_XFS)
  const from = await cluster.hostOf('files')
  await bash(MAKE_FILES, cluster.dataOf(from, 'files'))
  const files = await describeFiles(cluster.dataOf(from, 'files'))
  assert.match(files, /sparse is sparse: yes/)
  assert.match(files, /system.posix_acl_default/)
  assert.match(
    await cluster.shoal('volume', 'move', 'files'),
    /files is on node h\d: moved from node h\d; its tasks were/,
  )
  await cluster.hostOf('files', other(from))
  assert.equal(await describeFiles(cluster.dataOf(other(from), 'files')), files)
  assert.equal(await lab.ok(other(from), 'volume', 'inspect', '-f', '{{.Labels.team}}', 'files'), 'a')
  assert.match(await lab.ok(from, 'volume', 'inspect', '-f', '{{.Labels}}', 'files.epoch-1'), /expires:20/)
  assert.equal(await describeFiles(cluster.dataOf(from, 'files.epoch-1')), files)
  // With `--until 0s`, the client would round down to whole seconds, and miss a move that has just ended.
  const period = ['--since', '5m', '--until', String(Date.now() / 1000)]
  const events = await cluster.docker('events', ...period, '-f', 'type=volume', '-f', 'event=move')
  assert.match(events, /volume move files .*reason=moved from node/)
})

test('the last pass has changes that size and time do not show, and links that were broken', async () => {
  const last = 'touch -r same t; echo new >same; touch -r t same; rm t gone b; echo own >b; mv dir moved; exit'
  const script = `cd /data; [ -e same ] || { echo old >same; echo a >a; ln a b; mkdir dir; echo 1 >dir/f; touch gone; }
    [ -e moved ] || trap '${last}' TERM; touch up; while :; do sleep 0.1; done`
  await cluster.create('sly', ['sly'], ...NOT_XFS, '--stop-grace-period', '2s', 'busybox', 'sh', '-c', script)
  const from = await cluster.hostOf('sly')
  await eventually('the files exist', WAIT_MS, async () => read(from, 'sly', 'up'))
  await cluster.shoal('volume', 'move', 'sly')
  const to = await cluster.hostOf('sly', other(from))
  assert.deepEqual(
    ['same', 'a', 'b', 'moved/f'].map(file => read(to, 'sly', file)),
    ['new\n', 'a\n', 'own\n', '1\n'],
  )
  assert.deepEqual(readdirSync(cluster.dataOf(to, 'sly')).sort(), ['a', 'b', 'moved', 'same', 'up'])
})

test('the pause that a move reports lasts until its task is healthy again', async () => {
  const check = ['--health-cmd', 'test -e /tmp/up', '--health-interval', '500ms', '--health-start-period', '1m']
  await cluster.create(
    'slow',
    ['slow'],
    ...NOT_XFS,
    ...check,
    'busybox',
    'sh',
    '-c',
    'sleep 4; touch /tmp/up; sleep 900',
  )
  await cluster.hostOf('slow')
  const said = await cluster.shoal('volume', 'move', 'slow')
  assert(Number(/stopped for ([\d.]+) s/.exec(said)?.[1]) >= 4, said)
})

test('a stack finds data that it did not make, also after it is removed, until the volume is removed', async () => {
  await lab.ok(3, 'run', '--rm', '-v', 'shop_db:/data', 'busybox', 'sh', '-c', 'echo found >/data/file')
  await lab.ok(3, 'run', '-d', '--name', 'ballast', '--init', 'busybox', 'sleep', '900')
  const service = '{ image: busybox, init: true, command: sleep 900, volumes: ["db:/data"] }'
  writeFileSync(join(lab.folder, 'shop.yaml'), `services: { a: ${service}, b: ${service} }\nvolumes: { db: {} }`)
  const deploy = ['stack', 'deploy', '-d', '--resolve-image', 'never', '-c', join(lab.folder, 'shop.yaml'), 'shop']
  await lab.ok(3, 'rm', '-f', 'ballast')
  for (let round = 0; round < 2; round++) {
    await cluster.docker(...deploy)
    await Promise.all([cluster.hostOf('shop_a', 3), cluster.hostOf('shop_b', 3)])
    await cluster.docker('stack', 'rm', 'shop')
    await untilIdle(3)
  }
  assert.equal(read(3, 'shop_db', 'file'), 'found\n')
  await lab.ok(3, 'volume', 'rm', 'shop_db')
  await cluster.docker(...deploy)
  const host = await cluster.hostOf('shop_a')
  await cluster.hostOf('shop_b', host)
  assert.deepEqual(readdirSync(cluster.dataOf(host, 'shop_db')), [])
})

test('a reader is restarted while a writer that was scaled to zero is still stopping', async () => {
  const stop = 'touch /data/stopping; until [ -e /data/go ]; do sleep 0.1; done; exit'
  const script = `trap '${stop}' TERM; while :; do sleep 0.1; done`
  await cluster.create('encoder', ['videos'], '--stop-grace-period', '5m', 'busybox', 'sh', '-c', script)
  const host = await cluster.hostOf('encoder')
  const reads = ['--mount', 'src=videos,dst=/data,readonly', '--restart-delay', '0s', '--stop-grace-period', '0s']
  await cluster.create('files', [], ...reads, 'busybox', 'sleep', '1000')
  const reader = (): Promise<string> => lab.ok(host, 'ps', '-q', '--filter', 'name=files')
  const first = await eventually('the reader runs', WAIT_MS, async () => (await reader()) || undefined)
  await cluster.docker('service', 'scale', '-d', 'encoder=0')
  const data = cluster.dataOf(host, 'videos')
  await eventually('the writer is stopping', WAIT_MS, async () => existsSync(join(data, 'stopping')) || undefined)
  await lab.ok(host, 'kill', first)
  await eventually('the reader runs again', WAIT_MS, async () => ![first, ''].includes(await reader()) || undefined)
  writeFileSync(join(data, 'go'), '')
})

test('the task of a new service waits until that of a removed one has let go of the volume', async () => {
  const stop = 'until [ -e /data/go ]; do sleep 0.1; done; echo stop >>/data/log; exit'
  const script = `echo start >>/data/log; trap '${stop}' TERM; while :; do sleep 0.1; done`
  await cluster.create('slow', ['slow'], '--stop-grace-period', '2m', 'busybox', 'sh', '-c', script)
  const host = await cluster.hostOf('slow')
  await cluster.docker('service', 'rm', 'slow')
  await cluster.create('slow', ['slow'], 'busybox', 'sh', '-c', script)
  const reason = (): Promise<string> => cluster.docker('service', 'ps', '--no-trunc', '--format', '{{.Error}}', 'slow')
  const said = await eventually('the task says why it waits', WAIT_MS, async () => (await reason()) || undefined)
  assert.match(said, /the volumes of the task are not ready: container slow\.1\.\w+ has not stopped yet/)
  writeFileSync(join(cluster.dataOf(host, 'slow'), 'go'), '')
  await eventually('the reason is gone', WAIT_MS, async () => (await reason()) === '' || undefined)
  const lines = (): readonly string[] => read(host, 'slow', 'log').trim().split('\n')
  await eventually('both have written', WAIT_MS, async () => lines().length === 3 || undefined)
  assert.deepEqual(lines(), ['start', 'stop', 'start'])
})

test('a drain moves services that share volumes together, and stops one that is pinned', async () => {
  await cluster.create('one', ['left', 'right'], ...NOT_XFS, '--restart-condition', 'none')
  const from = await cluster.hostOf('one')
  await cluster.create('two', ['right'])
  await cluster.create('pinned', ['pinned'], '--constraint', `node.hostname==h${from}`)
  await Promise.all([cluster.hostOf('two', from), cluster.hostOf('pinned', from)])
  for (const name of ['left', 'right']) writeFileSync(join(cluster.dataOf(from, name), 'file'), name)
  const drain = ['node', 'update', '--availability', 'drain', '--detach=false', `h${from}`]
  assert.match(await cluster.refusal(...drain), /that would stop pinned;/)
  const said = await cluster.refusal(...drain, '--yes')
  assert.match(said, /not empty: data of volume pinned .* cannot be moved: no other node can take it/)
  await Promise.all([cluster.hostOf('one', other(from)), cluster.hostOf('two', other(from))])
  for (const name of ['left', 'right']) assert.equal(read(other(from), name, 'file'), name)
  await cluster.errorOf('pinned', /data of volume pinned is on node h\d, which is drained/)
  await cluster.docker('node', 'update', '--availability', 'active', `h${from}`)
  await cluster.hostOf('pinned', from)

  const change = ['--constraint-rm', `node.hostname==h${from}`, '--constraint-add', `node.hostname==h${other(from)}`]
  await cluster.docker('service', 'update', '-d', ...change, 'pinned')
  await cluster.errorOf('pinned', /volume pinned is on node h\d, which cannot take the task: .*node.hostname/)
  await cluster.shoal('volume', 'move', 'pinned')
  await cluster.hostOf('pinned', other(from))
})

test('a move that cannot work is refused before the task is stopped', async () => {
  await lab.ok(2, 'tag', 'busybox', 'only-here')
  await cluster.docker(
    'service',
    'create',
    '-d',
    '--no-resolve-image',
    '--name',
    'rare',
    '--init',
    '--mount',
    'src=rare,dst=/data',
    '--constraint',
    'node.hostname==h2',
    'only-here',
    'sleep',
    '900',
  )
  await cluster.hostOf('rare', 2)
  const container = await lab.ok(2, 'ps', '-q', '-f', 'name=rare')
  const move = (to: string): Promise<string> => cluster.refusal('volume', 'move', 'rare', '--to', to)
  assert.match(await move('h3'), /node h3 cannot take it: .*node.hostname/)
  await cluster.docker('service', 'update', '-d', '--constraint-rm', 'node.hostname==h2', 'rare')
  assert.match(await move('h3'), /could not start there: its image only-here.* cannot be pulled/)
  await lab.ok(XFS_HOST, 'tag', 'busybox', 'only-here')
  await bash('fallocate -l 400M "$1/large"', cluster.dataOf(2, 'rare'))
  assert.match(
    await move('h4'),
    /stays as it was on node h2: to node h4: the disk has \d+MB free, and the data needs 419MB/,
  )
  await lab.ok(2, 'run', '-d', '--name', 'guest', '--init', '-v', 'rare:/data', 'busybox', 'sleep', '900')
  assert.match(await move('h4'), /container guest on node h2 uses it, and belongs to no service/)
  await lab.ok(2, 'rm', '-f', 'guest')
  assert.match(await move('h9'), /node h9 not found/)
  assert.match(await cluster.refusal('volume', 'move', 'nothing'), /no node has a local volume nothing/)
  assert.match(await cluster.refusal('volume', 'move', 'rare', '--from-copy'), /it has no copy/)
  assert.match(await cluster.refusal('volume', 'move', 'rare', '--empty'), /service rare uses it on node h2/)
  assert.equal(await lab.ok(2, 'ps', '-q', '-f', 'name=rare'), container)
})

test('a disk that fills up during a move leaves the service where it was, and nothing on the target', async () => {
  const script = 'trap \'head -c 330000000 /dev/zero | tr "\\0" x >/data/late; exit\' TERM; while :; do sleep 0.1; done'
  // A busy machine needs more than the default grace period to write that much.
  const flags = ['--constraint', 'node.hostname==h2', '--stop-grace-period', '1m']
  await cluster.create('late', ['late'], ...flags, 'busybox', 'sh', '-c', script)
  await cluster.hostOf('late', 2)
  await cluster.docker('service', 'update', '-d', '--constraint-rm', 'node.hostname==h2', 'late')
  assert.match(await cluster.refusal('volume', 'move', 'late', '--to', 'h4'), /to node h4: the disk is full/)
  await cluster.hostOf('late', 2)
  const { ID } = await cluster.until('late')
  const tree = join(cluster.volumesFolder(XFS_HOST), '.trees', ID)
  await eventually('the half copy is deleted', WAIT_MS, async () => !existsSync(tree) || undefined)
})

test('a move that is cancelled leaves the service where it was', async () => {
  // Its task takes long to stop, so the move cannot end first.
  const script = "trap 'sleep 8; exit' TERM; while :; do sleep 0.1; done"
  await cluster.create('stays', ['stays'], ...NOT_XFS, 'busybox', 'sh', '-c', script)
  const host = await cluster.hostOf('stays')
  writeFileSync(join(cluster.dataOf(host, 'stays'), 'file'), 'kept')
  assert.match(await cluster.refusal('volume', 'move', 'stays', '--cancel'), /it is not being moved/)
  const waiting = cluster.refusal('volume', 'move', 'stays')
  await cluster.until('stays', ({ Move }) => Move?.Phase === 'stopping')
  await cluster.shoal('volume', 'move', 'stays', '--cancel')
  assert.match(await waiting, /stays as it was on node h\d: cancelled on request/)
  await cluster.hostOf('stays', host)
  assert.equal(read(host, 'stays', 'file'), 'kept')
})

test('data that was put back by hand is refused, until the record is forgotten', async () => {
  await cluster.create('manual', ['manual'], '--constraint', 'node.hostname==h2')
  await cluster.hostOf('manual', 2)
  await cluster.docker('service', 'scale', '-d', 'manual=0')
  await untilIdle(2)
  await bash('rm "$1/../owner.json"; echo mine >"$1/file"', cluster.dataOf(2, 'manual'))
  await cluster.docker('service', 'scale', '-d', 'manual=1')
  await cluster.errorOf('manual', /no suitable node.* has no mark of the cluster; `shoal volume use manual --node h2`/)
  await cluster.shoal('volume', 'move', 'manual', '--forget')
  await cluster.hostOf('manual', 2)
  assert.equal(read(2, 'manual', 'file'), 'mine\n')
})

test('nodes that cannot reach each other copy through the leader', async () => {
  await cluster.create('far', ['far'], ...NOT_XFS)
  const from = await cluster.hostOf('far')
  await bash(`${MAKE_FILES}; head -c 20M /dev/urandom >random`, cluster.dataOf(from, 'far'))
  const files = await describeFiles(cluster.dataOf(from, 'far'))
  const route = (verb: string) =>
    lab.lab('exec', String(other(from)), 'ip', 'route', verb, 'blackhole', `10.99.0.${from}`)
  await route('add')
  await cluster.shoal('volume', 'move', 'far').finally(() => route('del'))
  await cluster.hostOf('far', other(from))
  assert.equal(await describeFiles(cluster.dataOf(other(from), 'far')), files)
  assert.match(lab.log(other(from)), /copied through the leader/)
})

for (const [source, kind] of [
  [2, 'frozen'],
  [XFS_HOST, 'cloned'],
] as const) {
  test(`a copy shows one instant of two volumes that are ${kind}, between its hooks`, async () => {
    const [a, b] = [`${kind}-a`, `${kind}-b`]
    // Renames are atomic, so at any instant the two numbers are equal, or the first is one ahead.
    const script = 'while :; do n=$((n+1)); for d in data data1; do echo $n >/$d/t; mv /$d/t /$d/n; done; done'
    const labels = ['copies=1', 'every=5s', 'before=echo dump >/data/dump', 'after=rm /data/dump; echo >>/data1/after']
    await lab.ok(source, 'run', '--rm', '-v', `${a}:/a`, '-v', `${b}:/b`, 'busybox', 'sh', '-c', 'echo same >/a/same')
    const flags = labels.flatMap(label => ['--label', `shoal.volume.${label}`])
    await cluster.create(kind, [a, b], ...flags, '--limit-cpu', '0.1', '--init', 'busybox', 'sh', '-c', script)
    await cluster.hostOf(kind, source)
    const first = await cluster.until(a, ({ Copies }) => Copies.length === 1)
    await cluster.until(a, ({ Copies }) => Copies[0]?.Time !== first.Copies[0]?.Time)
    await cluster.docker('service', 'update', '-d', '--label-add', 'shoal.volume.every=1h', kind)
    const isQuiet = ({ Labels, Copying }: typeof first): boolean => Labels['shoal.volume.every'] === '1h' && !Copying
    const ids = [(await cluster.until(a, isQuiet)).ID, (await cluster.until(b, isQuiet)).ID]
    const holder = hostNumber(first.Copies[0]?.Node)
    for (const id of ids) await untilOneCopy(holder, id)
    const [ofA = '', ofB = ''] = ids.map(id => copyOf(holder, id))
    const ahead = Number(readFileSync(join(ofA, 'n'), 'utf8')) - Number(readFileSync(join(ofB, 'n'), 'utf8'))
    assert(ahead === 0 || ahead === 1, `the first volume is ${ahead} ahead`)
    assert.deepEqual(
      ['dump', 'same'].map(file => readFileSync(join(ofA, file), 'utf8')),
      ['dump\n', 'same\n'],
    )
    assert(!existsSync(join(cluster.dataOf(source, a), 'dump')))
    assert.match(
      await cluster.shoal('volume', 'status', a),
      new RegExp(`h${source} +here +${kind} +h${holder} \\(.* old\\)`),
    )
  })
}

test('the next copy follows renames and changes of all files, and leaves the previous one as it was', async () => {
  await cluster.create('twice', ['twice'], ...NOT_XFS)
  const source = await cluster.hostOf('twice')
  const data = cluster.dataOf(source, 'twice')
  const random = 'mkdir old; for file in large still old/large; do head -c 17M /dev/urandom >$file; done'
  await bash(`${MAKE_FILES}; rm sparse; ${random}; sleep 2.1`, data)
  const label = (text: string) =>
    cluster.docker('service', 'update', '-d', '--label-add', `shoal.volume.${text}`, 'twice')
  await label('copies=1')
  const { ID } = await cluster.until('twice', ({ Copies }) => Copies.length > 0)
  const [first, kept] = [await describeFiles(data), join(cluster.volumesFolder(other(source)), '.trees/kept.test')]
  assert.equal(await describeFiles(copyOf(other(source), ID)), first)
  // Further names for the files of the first copy, which show a write to them after that copy is deleted.
  await bash('cp -al "$1" "$2"', copyOf(other(source), ID), kept)
  const change =
    'echo x | dd of=large conv=notrunc status=none; echo two >sub/plain; chmod 600 setuid; mv old new; rm fifo'
  await bash(`cd "$1"; ${change}`, data)
  const copyAgain = async (): Promise<void> => {
    const [last] = (await cluster.until('twice')).Copies
    await label('every=5s')
    await cluster.until('twice', volume => volume.Copies[0]?.Time !== last?.Time)
    await label('every=1h')
    await cluster.until('twice', ({ Labels, Copying }) => Labels['shoal.volume.every'] === '1h' && !Copying)
    await untilOneCopy(other(source), ID)
  }
  await copyAgain()
  const withoutLinkCounts = (text: string): string => text.replace(/^(.* \w \d+ \d+ \d+) \d+ /gm, '$1 ')
  assert.equal(withoutLinkCounts(await describeFiles(kept)), withoutLinkCounts(first))
  assert.equal(statSync(join(kept, 'still')).nlink, 3)
  await bash('rm -r "$1"', kept)
  const trees = join(cluster.volumesFolder(other(source)), '.trees', ID)
  const spared = statSync(join(trees, 'spare/data')).ino
  await bash(`cd "$1"; echo y | dd of=large seek=9 conv=notrunc status=none; mv new newer`, data)
  await copyAgain()
  assert([copyOf(other(source), ID), join(trees, 'spare/data')].some(tree => statSync(tree).ino === spared))
  const copied = await describeFiles(copyOf(other(source), ID))
  assert.equal(withoutLinkCounts(copied), withoutLinkCounts(await describeFiles(data)))
  // The move updates the spare. Nothing that shares files with the data in use may stay.
  await cluster.shoal('volume', 'move', 'twice')
  await cluster.hostOf('twice', other(source))
  await eventually('the copy and the spare are deleted', WAIT_MS, async () => !existsSync(trees) || undefined)
  assert.equal(
    await describeFiles(cluster.dataOf(other(source), 'twice')),
    await describeFiles(cluster.dataOf(source, 'twice.epoch-1')),
  )
})

test('a hook that fails and a freeze that is too short are named, and count as no copy', async () => {
  const labels = ['copies=1', 'every=5s', 'before=echo no space; exit 3'].flatMap(each => [
    '-l',
    `shoal.volume.${each}`,
  ])
  await cluster.create('hooked', ['hooked'], ...NOT_XFS, ...labels)
  await cluster.until('hooked', ({ Problem = '' }) => /the last copy failed: .*ended with 3: no space/.test(Problem))
  assert.equal((await lab.shoal(1, 'volume', 'status', 'hooked')).status, 2)
  const change = ['--label-rm', 'shoal.volume.before', '--label-add', 'shoal.volume.freeze=1ms']
  await cluster.docker('service', 'update', '-d', ...change, 'hooked')
  const { Copies, Node } = await cluster.until('hooked', ({ Problem = '' }) =>
    /within the freeze of 0.001 s/.test(Problem),
  )
  assert.deepEqual(Copies, [])
  await lab.ok(hostNumber(Node), 'exec', await lab.ok(hostNumber(Node), 'ps', '-q', '-f', 'name=hooked'), 'true')
})

test('a task does not start on a volume whose disk is missing, and goes on when it is back', async () => {
  await cluster.create('disk', ['disk'], '--constraint', 'node.hostname==h2')
  await cluster.hostOf('disk', 2)
  writeFileSync(join(cluster.dataOf(2, 'disk'), 'file'), 'kept')
  const volumes = join(lab.folder, 'h2/data/volumes')
  await lab.lab('reboot', '2')
  renameSync(volumes, `${volumes}.away`)
  mkdirSync(volumes)
  await lab.start(2)
  await cluster.errorOf('disk', /data of volume disk is missing on node h2: .*is its disk mounted/)
  assert.equal(await lab.ok(2, 'ps', '-q'), '')
  await lab.lab('stop', '2')
  await bash('rm -r "$1"; mv "$1.away" "$1"', volumes)
  await lab.start(2)
  await cluster.hostOf('disk', 2)
  assert.equal(read(2, 'disk', 'file'), 'kept')
})

test('a service waits for a node that is down, until somebody chooses an empty volume', async () => {
  await cluster.create('waits', ['waits'], ...NOT_XFS)
  const from = await cluster.hostOf('waits')
  writeFileSync(join(cluster.dataOf(from, 'waits'), 'file'), 'old')
  await lab.lab('reboot', String(from))
  await cluster.errorOf('waits', /data of volume waits is on node h\d, which has been down since .* waits --empty/)
  assert.match(await cluster.refusal('volume', 'move', 'waits', '--empty'), /may only be cut off.*add --force/)
  assert.match(await cluster.shoal('volume', 'move', 'waits', '--empty', '--force'), /started empty on request/)
  await cluster.hostOf('waits', other(from))
  assert.deepEqual(readdirSync(cluster.dataOf(other(from), 'waits')), [])
  await lab.start(from)
  assert.equal(
    await eventually('the old data is set aside', WAIT_MS, async () => read(from, 'waits.epoch-1', 'file')),
    'old',
  )
})

test('a host that leaves and joins again brings its volumes back, and offers its copies as volumes', async () => {
  await lab.ok(2, 'run', '--rm', '-v', 'lent:/data', 'busybox', 'sh', '-c', 'echo copied >/data/file')
  await cluster.create('lent', ['lent'], ...NOT_XFS, '-l', 'shoal.volume.copies=1')
  await cluster.until('lent', ({ Copies }) => Copies[0]?.Node === 'h3')
  await cluster.create('back', ['back'], '--constraint', 'node.hostname==h3')
  await cluster.hostOf('back', 3)
  writeFileSync(join(cluster.dataOf(3, 'back'), 'file'), 'kept')
  await lab.ok(3, 'swarm', 'leave')
  await cluster.docker('node', 'rm', '--force', 'h3')
  await cluster.errorOf('back', /data of volume back was on node h3, which was removed/)
  const token = await cluster.docker('swarm', 'join-token', '-q', 'worker')
  await lab.ok(3, 'swarm', 'join', '--token', token, '--advertise-addr', '10.99.0.3', '10.99.0.1:2377')
  await cluster.hostOf('back', 3)
  assert.equal(read(3, 'back', 'file'), 'kept')
  assert.equal(await eventually('the copy is a volume', WAIT_MS, async () => read(3, 'lent.copy', 'file')), 'copied\n')
})
