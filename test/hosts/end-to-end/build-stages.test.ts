import assert from 'node:assert/strict'
import { availableParallelism } from 'node:os'
import { Readable } from 'node:stream'
import { after, before, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import type { BuildRequest } from '../../../src/api/engine/build-request.ts'
import type { BuildSteps } from '../../../src/api/engine/build-steps.ts'
import { tarOf } from '../../support/tar-of.ts'
import { until } from '../../support/until.ts'
import { canRunContainers, createEngineFixture, type EngineFixture } from './engine-fixture.ts'

const skip = canRunContainers() ? false : 'needs root, busybox-static, crun or runc, and agent/monitor built'
let fixture: EngineFixture

before(async () => {
  if (skip === false) fixture = await createEngineFixture()
})
after(async () => {
  if (skip === false) await fixture[Symbol.asyncDispose]()
})

const REQUEST: BuildRequest = {
  dockerfile: '',
  tags: [],
  quiet: false,
  noCache: false,
  cacheFrom: [],
  pull: false,
  removeContainers: true,
  alwaysRemoveContainers: true,
  buildArgs: {},
  labels: {},
  target: '',
  platform: '',
  hostConfig: { NetworkMode: 'none' },
  registryAuth: {},
  secrets: new Map(),
  buildId: '',
}

interface Built {
  readonly id: string
  /** Names of the steps that ran, without those from the cache. */
  readonly ran: readonly string[]
  readonly logs: string
}

async function build(
  dockerfile: string,
  files: Readonly<Record<string, string>> = {},
  more: Partial<BuildRequest> = {},
  signal = new AbortController().signal,
  onLog: () => unknown = () => undefined,
): Promise<Built> {
  const ran: string[] = []
  let logs = ''
  const steps: BuildSteps = {
    begin: name => {
      let isCached = false
      return {
        log: text => {
          logs += text
          onLog()
        },
        cached: () => (isCached = true),
        end: error => {
          if (!isCached && /^\[(?!internal)/.test(name)) ran.push(name + (error === undefined ? '' : ' FAILED'))
        },
      }
    },
  }
  const context = await tarOf(Object.entries({ Dockerfile: dockerfile, ...files }))
  const id = await fixture.engine.builder.solve({ ...REQUEST, ...more }, Readable.from([context]), steps, signal)
  return { id, ran, logs }
}

test('stages that the target does not need are not built', { skip }, async () => {
  const dockerfile = `FROM busybox AS base
    RUN echo base > /base
    FROM busybox AS unused
    RUN exit 1
    FROM base
    COPY --from=base /base /copy
    RUN cat /copy`
  const { ran, logs } = await build(dockerfile)
  assert.deepEqual(ran.map(name => name.slice(0, 16)).sort(), [
    '[base 2/2] RUN e',
    '[stage-2 2/3] CO',
    '[stage-2 3/3] RU',
  ])
  assert.equal(logs, 'base\n')
  await assert.rejects(build(dockerfile, {}, { target: 'unused' }), { code: 'command-failed' })
})

test('stages are built side by side', { skip }, async () => {
  const meet = (mine: string, other: string): string =>
    `RUN --mount=type=cache,target=/m touch /m/${mine}; ` +
    `for i in $(seq 300); do [ -e /m/${other} ] && exit; sleep 0.1; done; exit 1`
  const dockerfile = `FROM busybox AS a
    ${meet('a', 'b')}
    FROM busybox AS b
    ${meet('b', 'a')}
    FROM busybox
    COPY --from=a /bin/true /a
    COPY --from=b /bin/true /b`
  await build(dockerfile)
})

test('a failed stage ends the others', { skip }, async () => {
  const failing = 'FROM busybox AS a\nRUN sleep 1; exit 3\nFROM busybox AS b\nRUN sleep 1000\n'
  const dockerfile = `${failing}FROM busybox\nCOPY --from=b /bin/true /b\nCOPY --from=a /bin/true /a`
  await assert.rejects(build(dockerfile), /exit code: 3/)
  assert.deepEqual(await fixture.engine.containers.list({ all: true }), [])
})

test('a step that two builds need at once runs once', { skip }, async () => {
  const step = 'RUN --mount=type=cache,target=/once echo run >> /once/runs; sleep 1; wc -l < /once/runs'
  const [one, two] = await Promise.all(
    ['one', 'two'].map(name => build(`FROM busybox\n${step}\nRUN echo ${name} > /name`)),
  )
  assert.deepEqual([one?.logs, two?.logs], ['1\n', '1\n'])
  assert.notEqual(one?.id, two?.id)
})

test('a build goes on when another one is cancelled that began the step', { skip }, async () => {
  const cancel = new AbortController()
  const dockerfile = 'FROM busybox\nRUN echo shared; sleep 1; echo done > /done'
  const first = build(dockerfile, {}, {}, cancel.signal)
  const second = build(dockerfile)
  await setTimeout(500)
  cancel.abort(new Error('cancelled'))
  await assert.rejects(first, /cancelled/)
  assert.match((await second).id, /^sha256:/)
})

test(
  'a build keeps its layers while another one makes its steps anew, and while the cache is pruned',
  { skip },
  async () => {
    const anew = 'FROM busybox AS random\nRUN head -c 9 /dev/urandom > /random'
    await build(anew)
    const slow = build(`${anew}\nFROM busybox\nRUN sleep 2\nCOPY --from=random /random /copy`)
    await setTimeout(500)
    await build(anew, {}, { noCache: true })
    await fixture.engine.builder.prune({ all: true, keepBytes: 0, filters: {} })
    assert.equal((await slow).ran.length, 2)
  },
)

test('a large file of another stage is the same file on disk, unless the image has it already', { skip }, async () => {
  const { logs } = await build(`FROM busybox AS made
    RUN mkdir /d; head -c 40000000 /dev/urandom > /d/large; chmod 640 /d/large; \\
      touch -d @1000000000 /d/large; ln /d/large /d/hard
    FROM busybox AS copied
    COPY --from=made /d /copy
    COPY --from=made /d/large /twice
    COPY --from=made --chown=3:4 /d/large /owned
    RUN stat -c %h /copy/large /owned
    FROM made
    COPY --from=copied /copy/large /copy
    COPY --from=copied / /copied
    RUN cd /copied; [ copy/hard -ef copy/large ]; echo $?; stat -c '%a %u %Y' copy/large twice owned
    RUN cd /copied; for f in copy/hard copy/large twice owned; do cmp $f /d/large; done
    RUN echo more >> /copy; stat -c %s /d/large; \\
      stat -c %i /d/large /copy /copied/copy/large /copied/twice | sort -u | wc -l`)
  assert.equal(logs, '4\n1\n0\n640 0 1000000000\n640 0 1000000000\n640 3 1000000000\n40000000\n4\n')
})

test('a change reruns only the steps that it concerns', { skip }, async () => {
  const dockerfile = (label: string): string => `FROM busybox
    ENV A=1
    LABEL version=${label}
    COPY a /a
    RUN cat /a > /b
    COPY --from=busybox /bin/true /t
    RUN --mount=type=bind,source=c,target=/c cat /c
    CMD ["${label}"]`
  const files = { a: 'a', b: 'b', c: 'c' }
  const first = await build(dockerfile('1'), files)
  assert.equal(first.ran.length, 4)
  const again = await build(dockerfile('1'), files)
  assert.deepEqual([again.ran, again.id], [[], first.id])
  assert.deepEqual((await build(dockerfile('2'), { ...files, b: 'other' })).ran, [])
  assert.deepEqual((await build(dockerfile('1'), { ...files, c: 'other' })).ran, [
    '[5/5] RUN --mount=type=bind,source=c,target=/c cat /c',
  ])
  assert.equal((await build(dockerfile('1'), { ...files, a: 'other' })).ran.length, 4)
  assert.equal((await build(dockerfile('1'), files, { noCache: true })).ran.length, 4)
})

test('a large directory is copied as a small one is, also over other files', { skip }, async () => {
  const dockerfile = `FROM busybox AS source
    RUN mkdir -p /s/d/e /s/full; cd /s; for i in $(seq 40); do echo $i > d/f$i; done; \\
      chmod 4755 d/f1; chown 7:8 d/f2; chmod 700 d/e; ln d/f3 hard; ln -s d/f4 soft; ln -s /etc loop; mkfifo pipe; \\
      echo kept > d/.wh.old; \\
      touch -d @1000000000 d/f5 d
    FROM busybox AS before
    RUN for t in whole each two; do mkdir -p /$t/d/old; echo old > /$t/d/f1; \\
      ln -s /etc/passwd /$t/d/f6; touch -d @1000000000 /$t/d/old; done
    FROM before
    COPY --from=source /s /whole
    COPY --from=source --exclude=none /s /each
    COPY --from=source --chown=3:4 /s /owned/whole
    COPY --from=source --chown=3:4 --exclude=none /s /owned/each
    COPY --from=source /s /s/d/e /two/
    COPY --from=source /s /
    RUN for t in whole each owned/whole owned/each two; do cd /$t; find . -mindepth 1 | sort | while read f; do \\
      stat -c "%n %f %u %g %h %s %Y %N" "$f"; [ -f "$f" ] && [ ! -L "$f" ] && md5sum "$f"; done > /list; \\
      echo "== $t"; cat /list; done; echo == rest; ls /root; head -c 5 /etc/passwd; cat /d/f40`
  const { logs } = await build(dockerfile)
  const [, whole = '', each, ownedWhole = '', ownedEach, two, rest] = logs.split(/^== .*\n/m).map(text => text.trim())
  assert.match(whole, /d\/\.wh\.old [^]*f40 [^]*d\/old /)
  assert.equal(whole, each)
  assert.match(ownedWhole, / 3 4 /)
  assert.equal(ownedWhole, ownedEach)
  assert.equal(two, each)
  assert.equal(rest, 'root:40')
})

test('a step that ran again never gets the old layers of later steps', { skip }, async () => {
  const dockerfile = `FROM busybox AS fetch
    RUN cat /proc/sys/kernel/random/uuid >/source
    FROM fetch
    RUN cp /source /program
    ARG ROUND
    RUN cmp /source /program`
  await build(dockerfile)
  await build(dockerfile, {}, { noCacheStages: ['fetch'], buildArgs: { ROUND: 'filter' } })
  await build(dockerfile, {}, { noCache: true, target: 'fetch' })
  assert.equal((await build(dockerfile, {}, { buildArgs: { ROUND: 'base' } })).ran.length, 2)
})

test('a step runs again after one that was rebuilt, also if that changed no file', { skip }, async () => {
  const dockerfile = 'FROM busybox AS fetch\nRUN echo fetching\nFROM fetch\nRUN echo using'
  await build(dockerfile)
  assert.equal((await build(dockerfile, {}, { noCacheStages: ['fetch'] })).logs, 'fetching\nusing\n')
})

test('the order in which a client sends labels does not change the image', { skip }, async () => {
  const idWith = async (labels: Record<string, string>) => (await build('FROM busybox', {}, { labels })).id
  assert.equal(await idWith({ a: '1', b: '2' }), await idWith({ b: '2', a: '1' }))
})

test('builds that are stuck hold up no other', { skip }, async () => {
  const cancel = new AbortController()
  let sleeping = 0
  const stuck = Array.from({ length: Math.min(availableParallelism() + 1, 9) }, (_, at) =>
    assert.rejects(
      build(`FROM busybox\nRUN echo begun && sleep 100${at}`, {}, {}, cancel.signal, () => sleeping++),
      /cancelled/,
    ),
  )
  try {
    await until(() => sleeping === stuck.length)
    assert.equal((await build('FROM busybox\nRUN echo beside')).logs, 'beside\n')
  } finally {
    cancel.abort(new Error('cancelled'))
    await Promise.all(stuck)
  }
})

test('the cache is listed and pruned, and takes its files with it', { skip }, async () => {
  const { builder, imageStore } = fixture.engine
  const { id } = await build('FROM busybox\nRUN head -c 100000 /dev/zero > /zeros')
  const record = (await builder.usage()).find(({ Description }) => Description.includes('/zeros'))
  assert.deepEqual([record?.Type, record?.Shared, (record?.Size ?? 0) >= 100_000], ['regular', true, true])
  const layer = imageStore.get(id).diffIds.at(-1) ?? ''
  await fixture.engine.images.remove(id, { force: true, prune: true })
  assert.notEqual(await imageStore.layers.get(layer), undefined)
  const { CachesDeleted, SpaceReclaimed } = await builder.prune({ all: false, keepBytes: 0, filters: {} })
  assert.ok(CachesDeleted?.includes(record?.ID ?? '') && SpaceReclaimed >= 100_000)
  assert.equal(await imageStore.layers.get(layer), undefined)
})
