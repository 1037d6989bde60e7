import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseFlags } from './parse-flags.ts'

for (const [line, expected] of [
  ['', {}],
  ['--data-root=/d --exec-root /e', { 'data-root': ['/d'], 'exec-root': ['/e'] }],
  ['-H unix:///a -H tcp://b --host=fd:// -Hunix:///c', { hosts: ['unix:///a', 'tcp://b', 'fd://', 'unix:///c'] }],
  ['--data-root /a --data-root /b', { 'data-root': ['/a', '/b'] }],
  [
    '--debug --icc=false --iptables false --ipv6 TRUE',
    { debug: ['true'], icc: ['false'], iptables: ['false'], ipv6: ['TRUE'] },
  ],
  ['-D', { debug: ['true'] }],
  ['-D false', { debug: ['false'] }],
  ['-Dfalse', { debug: ['false'] }],
  ['--debug 0 --icc f', { debug: ['0'], icc: ['f'] }],
  ['--debug -l warn', { debug: ['true'], 'log-level': ['warn'] }],
  ['--debug=maybe', { debug: ['maybe'] }],
  ['--no-proxy a,b --no-new-privileges', { 'no-proxy': ['a,b'], 'no-new-privileges': ['true'] }],
  ['--shutdown-timeout -1 --oom-score-adjust=-5', { 'shutdown-timeout': ['-1'], 'oom-score-adjust': ['-5'] }],
  ['--label a=b=c --log-opt max-size=1m', { labels: ['a=b=c'], 'log-opts': ['max-size=1m'] }],
  [
    '--rootless -s overlay2 --containerd /c',
    { rootless: ['true'], 'storage-driver': ['overlay2'], containerd: ['/c'] },
  ],
  ['--debug --', { debug: ['true'] }],
] as const)
  test(`the daemon reads the flags '${line}' as dockerd does`, () => {
    assert.deepEqual(Object.fromEntries(parseFlags(line.split(' ').filter(word => word !== '')).words), expected)
  })

test('flags that are no settings have members of their own', () => {
  const { words, ...flags } = parseFlags(['--validate', '--config-file', '/a.json', '--stop-containers'])
  assert.deepEqual(
    [words.size, flags],
    [0, { configFile: '/a.json', validate: true, stopContainers: true, force: false }],
  )
  assert.equal(parseFlags(['--force'], 'down').force, true)
  assert.equal(parseFlags([]).configFile, '')
})

for (const [line, message] of [
  ['--bogus', /^unknown flag: --bogus; see shoal daemon --help$/],
  ['--hots unix:///a', /^unknown flag: --hots; did you mean --host\?; see shoal daemon --help$/],
  ['-x', /^unknown shorthand flag: 'x' in -x; see shoal daemon --help$/],
  ['--host', /^flag needs an argument: -H, --host; see shoal daemon --help$/],
  ['word', /^'shoal daemon' accepts no arguments; see shoal daemon --help$/],
] as const)
  test(`the daemon refuses '${line}' and refers to its help`, () => {
    assert.throws(() => parseFlags(line.split(' ')), { code: 'bad-daemon-config', message })
  })
