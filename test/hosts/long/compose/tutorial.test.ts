/**
 * Follows docs/guide/tutorial.md: saves its files, runs its commands in a shell, and compares what they print with the
 * page. PostgreSQL, Python, HAProxy, ACME and restic are real; the tables below have all that differs from the page.
 */
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { after, before, test } from 'node:test'
import { ENTRIES, PROGRAM } from '../../../../src/cli/command-table.ts'
import { findCommand } from '../../../../src/cli/command/find-command.ts'
import { parseInput } from '../../../../src/cli/command/parse.ts'
import { KnownMachines } from '../../../../src/machine/known-machines.ts'
import { AcmeServer } from '../../../support/acme-server.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { importImages } from './tutorial/images.ts'
import { isShown, readSections } from './tutorial/page.ts'

const HOST_NAMES = ['tern', 'gannet', 'puffin']
/** A machine of 1 GiB, less a quarter for its kernel and system. */
const HOST_MIB = 768
const DOMAIN = 'app.example.com'
/** Made of Debian's packages, since the lab reaches no registry. */
const IMAGES = { python: 'python:3.13-slim', postgres: 'postgres:17' }
/** Text of the page, and what stands in for it. */
const standIns = (): readonly (readonly [string, string])[] => [
  ['--acme-directory letsencrypt', `--acme-directory ${authority.directory}`],
  ['RUN pip install psycopg2-binary', 'RUN python3 -c "import psycopg2"'],
  ['s3:https://s3.example.com/backups/shop', join(lab.folder, 'backups')],
]
/**
 * These need hosts with SSH, apt and systemd, on which machines/machine-commands.test.ts runs them. Here they are only
 * parsed, and `before` forms the cluster.
 */
const ONLY_PARSED = /^shoal machine (add|rm) /
/** Commands that change nothing. A reader takes a moment to type them, so they are repeated until they agree. */
const READING = /^(curl https|shoal (node ls|ingress ls|stack services|service logs))/
/** A dry run exits with 2 if there are changes. */
const statusOf = (line: string): number => (line.includes('--dry-run') ? 2 : 0)
/** What differs from run to run: identifiers, addresses, and which node leads or has the data. */
const VARYING = [/\b[0-9a-f]{8,}\b/g, /\b\w{25}\b/g, /\b10\.0\.\d+\.\d+/g, /Leader|Reachable/g, /(?<= node )\w+/g]

const LIMIT_MS = 180_000
const page = readFileSync('docs/guide/tutorial.md', 'utf8')
let lab: Lab
let authority: AcmeServer
let home: string

before(async () => {
  authority = await AcmeServer.create()
  Object.assign(process.env, authority.environment)
  lab = await Lab.up('shoaltutorial', 0, { idleHosts: HOST_NAMES.length, images: false })
  const hosts = await Promise.all(
    HOST_NAMES.map(async (name, at) => {
      await lab.lab('exec', String(at + 1), 'hostname', name)
      await lab.lab('small', String(at + 1), String(HOST_MIB))
      await lab.start(at + 1)
      return at + 1
    }),
  )
  await Promise.all([authority.start(lab, 1), lab.form(hosts.length, hosts.length), importImages(lab, hosts, IMAGES)])

  home = join(lab.folder, 'home')
  for (const folder of ['bin', 'app']) mkdirSync(join(home, folder), { recursive: true })
  symlinkSync(resolve('deploy/bin/shoal'), join(home, 'bin/shoal'))
  const curl = ['silent', 'show-error', `resolve ${DOMAIN}:443:10.99.0.2`, `cacert ${authority.rootPath}`]
  writeFileSync(join(home, '.curlrc'), `${curl.join('\n')}\n`)
  const id = await lab.ok(1, 'info', '--format', '{{.Swarm.Cluster.ID}}')
  await new KnownMachines(environment()).saveCluster({ name: 'swarm', id, url: `unix://${lab.socket(1)}` })
})
after(async () => {
  await dispose(authority, lab)
})

function environment(): Readonly<Record<string, string>> {
  const PATH = `${join(home, 'bin')}:${process.env['PATH'] ?? ''}`
  return { HOME: home, PATH, DOCKER_CONFIG: join(home, '.docker'), DOCKER_HOST: '', SHOAL_HOST: '', DOCKER_CONTEXT: '' }
}

const withStandIns = (text: string): string => standIns().reduce((rest, [from, to]) => rest.replace(from, to), text)

async function parse(line: string): Promise<void> {
  const found = findCommand(PROGRAM, ENTRIES, line.split(' ').slice(1))
  assert(found.kind !== 'group', line)
  const command = await found.entry.load()
  const [{ words }, [least, most = Infinity]] = [parseInput(command, found.rest), command.words]
  assert(words.length >= least && words.length <= most, line)
}

/** Runs a command on a computer beside the hosts. */
async function type(line: string, shown: string): Promise<true> {
  const shell = ['bash', '-c', `cd ~/app; exec 2>&1; ${withStandIns(line)}`]
  const options = { env: environment(), timeoutMs: LIMIT_MS }
  const { status, stdout } = await run('ip', ['netns', 'exec', `${lab.name}-lan`, ...shell], options)
  assert.equal(status, statusOf(line), `$ ${line}\n${stdout}`)
  assert(isShown(stdout, withStandIns(shown), VARYING), `$ ${line}\n${stdout}--- but the page shows:\n${shown}`)
  return true
}

test('the page has everything that the test replaces', () => {
  for (const text of [...HOST_NAMES, DOMAIN, ...Object.values(IMAGES), ...standIns().map(([from]) => from)])
    assert(page.includes(text), text)
  const numbers = readSections(page).map(({ title }) => Number.parseInt(title))
  assert.deepEqual(numbers, [1, 2, 3, 4, 5, 6, 7])
})

let isFollowing = true
for (const { title, steps } of readSections(page))
  test(`the tutorial works as written: ${title}`, async () => {
    assert(isFollowing, 'an earlier step failed')
    isFollowing = false
    for (const step of steps)
      if (step.kind === 'file') writeFileSync(join(home, 'app', step.name), withStandIns(step.text))
      else if (ONLY_PARSED.test(step.line)) await parse(step.line)
      else if (READING.test(step.line)) await eventually(step.line, LIMIT_MS, async () => type(step.line, step.output))
      else await type(step.line, step.output)
    isFollowing = true
  })
