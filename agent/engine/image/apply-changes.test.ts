import assert from 'node:assert/strict'
import { test } from 'node:test'
import { applyChanges } from './apply-changes.ts'

test('docker import --change sets the image configuration', () => {
  const config = applyChanges({ Env: ['A=0'] }, [
    'CMD ["sh"]',
    'entrypoint run it',
    'ENV A=1 B="x y"',
    'LABEL k=v',
    'EXPOSE 80 53/udp',
    'WORKDIR /a',
    'WORKDIR b',
    'USER web',
    'HEALTHCHECK --interval=5s CMD true',
  ])
  assert.deepEqual(config, {
    Env: ['A=1', 'B=x y'],
    Cmd: ['sh'],
    Entrypoint: ['/bin/sh', '-c', 'run it'],
    Labels: { k: 'v' },
    ExposedPorts: { '80/tcp': {}, '53/udp': {} },
    WorkingDir: '/a/b',
    User: 'web',
    Healthcheck: { Test: ['CMD-SHELL', 'true'], Interval: 5e9 },
  })
  assert.throws(() => applyChanges({}, ['RUN x']), { code: 'invalid-change' })
})

test('--change expands variables as a Dockerfile does', () => {
  const config = applyChanges({ Env: ['PATH=/bin', 'A=1'], WorkingDir: '/srv' }, [
    'ENV PATH=/opt/bin:$PATH',
    'ENV B=${A}2 C=${NONE:-c} D=\\$A',
    "LABEL b=$B c='$B'",
    'EXPOSE $B',
    'VOLUME /data/$A',
    'WORKDIR $C',
    'USER u$A',
    'STOPSIGNAL ${S:-SIGINT}',
    'CMD echo $A',
    'ONBUILD RUN echo $A',
  ])
  assert.deepEqual(config, {
    Env: ['PATH=/opt/bin:/bin', 'A=1', 'B=12', 'C=c', 'D=$A'],
    Labels: { b: '12', c: '$B' },
    ExposedPorts: { '12/tcp': {} },
    Volumes: { '/data/1': {} },
    WorkingDir: '/srv/c',
    User: 'u1',
    StopSignal: 'SIGINT',
    Cmd: ['/bin/sh', '-c', 'echo $A'],
    OnBuild: ['RUN echo $A'],
  })
})

test('--change refuses an invalid instruction with the reason', () => {
  for (const [change, message] of [
    ['ENV', /ENV requires at least one argument/],
    ['ENV A=${B', /missing '}'/],
    ['EXPOSE many', /Invalid containerPort: many/],
    ['HEALTHCHECK --interval=5 CMD true', /missing unit in duration/],
    ['ARG A=1', /ARG is not a valid change command/],
  ] as const)
    assert.throws(() => applyChanges({}, [change]), { code: 'invalid-change', message }, change)
})
