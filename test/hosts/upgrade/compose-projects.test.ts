/** Projects that 0.4.0 and 0.5.0 treat differently, deployed with either and then upgraded, and deployed anew. */
import assert from 'node:assert/strict'
import { mkdirSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { test, type TestContext } from 'node:test'
import { VERSION } from '../../../src/base/version.ts'
import { LabProject, SLEEPER } from '../../support/lab-project.ts'
import { Lab, run } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { releasedBuild, startBuild, VERSION_0_4, VERSION_0_5 } from './released-build.ts'

const HOSTS = [1, 2]
const SERVICE = { ...SLEEPER, stop_grace_period: '1s' }
const FAST = { update_config: { monitor: '1s' }, rollback_config: { monitor: '1s' } }
const HTML = '/usr/share/nginx/html'

/** A project, and what has to hold for it under this version. */
interface Story {
  readonly name: string
  readonly prepare: (project: LabProject, lab: Lab) => Promise<void> | void
  /** The release that cannot deploy it. */
  readonly failsWith?: string
  readonly check: (project: LabProject, lab: Lab, release: string | undefined) => Promise<void>
}

const nodesOf = async (project: LabProject): Promise<ReadonlySet<string>> =>
  new Set((await project.run("compose ps --format '{{.Node}}' web")).split('\n'))

function buildSite(project: LabProject, version: string): void {
  rmSync(join(project.folder, 'dist'), { recursive: true, force: true })
  mkdirSync(join(project.folder, 'dist/assets'), { recursive: true })
  project.save(version, 'dist/index.html')
  project.save(version, `dist/assets/${version}.js`)
}

const saveDockerfile = (project: LabProject, version: string): void =>
  project.save(`FROM busybox\nRUN echo ${version} >/version`, 'Dockerfile')

const STORIES: readonly Story[] = [
  {
    name: 'a site that git ignores gets each new build',
    prepare: async project => {
      project.save({ services: { web: { ...SERVICE, volumes: [`./dist:${HTML}`], deploy: FAST } } })
      project.save('dist\n', '.gitignore')
      buildSite(project, 'one')
      assert.equal((await run('git', ['init', '-q', project.folder])).status, 0)
    },
    check: async project => {
      assert.match(await project.run('up -q'), /is up to date/)
      buildSite(project, 'two')
      assert.match(await project.run('up -q'), /is up \(/)
      assert.equal(await project.run(`compose exec -T web sh -c 'cd ${HTML}; cat index.html; ls assets'`), 'twotwo.js')
    },
  },
  {
    name: 'readers of a path that all nodes have are not pinned',
    prepare: (project, lab) => {
      mkdirSync(join(lab.folder, 'certs'))
      project.save('x', '../../certs/ca.pem')
      const reader = { ...SERVICE, volumes: [`${lab.folder}/certs:/certs:ro`] }
      project.save({
        services: { web: { ...reader, deploy: { ...FAST, replicas: 2 } }, one: { ...reader, deploy: FAST } },
      })
    },
    check: async (project, lab, release) => {
      const containers = await project.run('compose ps -q')
      assert.match(await project.run('up -q'), release === VERSION_0_5 ? /is up \(/ : /is up to date/)
      assert.equal(await project.run('compose ps -q'), containers)
      if (release !== VERSION_0_5) assert.equal((await nodesOf(project)).size, 2)
      const services = (await project.run("compose ps --format '{{.Name}}'"))
        .split('\n')
        .map(name => name.split('.')[0] ?? '')
      assert.doesNotMatch(
        await lab.ok(1, 'service', 'inspect', '--format', '{{json .Spec}}', ...services),
        /node\.hostname/,
      )
    },
  },
  {
    name: 'replicas that may not share a node get a folder of configuration',
    prepare: project => {
      mkdirSync(join(project.folder, 'conf'))
      project.save('1', 'conf/site.conf')
      const deploy = { ...FAST, replicas: 2, placement: { max_replicas_per_node: 1 } }
      project.save({ services: { web: { ...SERVICE, volumes: ['./conf:/etc/nginx/conf.d'], deploy } } })
    },
    failsWith: VERSION_0_5,
    check: async (project, _, release) => {
      project.save('2', 'conf/site.conf')
      // The one replica that 0.5.0 could start may have written to its volume.
      if (release === VERSION_0_5) assert.match(await project.run('up -q', 1), /volume[^]*--yes/)
      assert.match(
        await project.run(release === VERSION_0_5 ? 'up -q --yes' : 'up -q'),
        /compose\.yaml:.*read-only copy[^]*is up \(/,
      )
      assert.equal((await nodesOf(project)).size, 2)
      assert.equal(await project.run('compose exec -T web cat /etc/nginx/conf.d/site.conf'), '2')
    },
  },
  {
    name: 'compose up ships the new code of a service with image and build',
    prepare: project => {
      project.save({
        services: { web: { ...SERVICE, image: 'acme/web', pull_policy: undefined, build: '.', deploy: FAST } },
      })
      saveDockerfile(project, 'one')
    },
    check: async project => {
      saveDockerfile(project, 'two')
      await project.run('compose up -q')
      assert.equal(await project.run('compose exec -T web cat /version'), 'two')
    },
  },
  {
    name: 'a stack with only UDP ports is up',
    prepare: project => project.save({ services: { web: { ...SERVICE, ports: ['5353:53/udp'], deploy: FAST } } }),
    check: async project => assert.match(await project.run('up -q'), /is up to date[^]*not checked: UDP/),
  },
]

async function live(release: string | undefined, t: TestContext): Promise<void> {
  const build = release === undefined ? resolve('.') : await releasedBuild(release)
  await using lab = await Lab.up('shoalprojects', 0, { idleHosts: HOSTS.length, images: false })
  await Promise.all(HOSTS.map(host => startBuild(lab, build, host)))
  await Promise.all([lab.form(HOSTS.length, 1), lab.importBusybox(HOSTS)])
  const projects = STORIES.map((story, at) => [story, new LabProject(lab, `p${at}`)] as const)
  for (const [{ prepare, failsWith }, project] of projects) {
    await prepare(project, lab)
    const { program } = project
    project.program = join(build, 'deploy/bin/shoal')
    if (release === undefined || release !== failsWith) await project.run('compose up -q')
    else await project.run('up -q --wait-timeout 5', 1)
    project.program = program
  }
  if (release !== undefined) await upgrade(lab)
  for (const [{ name, check }, project] of projects) await t.test(name, () => check(project, lab, release))
}

async function upgrade(lab: Lab): Promise<void> {
  for (const host of HOSTS.toReversed()) {
    await lab.lab('stop', String(host))
    await lab.start(host)
  }
  await eventually('the nodes are upgraded', 60_000, async () => {
    const lines = (await lab.ok(1, 'node', 'ls', '--format', '{{.Status}} {{.EngineVersion}}')).split('\n')
    return lines.every(line => line.startsWith(`Ready ${VERSION}`)) || undefined
  })
}

test('deployed with 0.4.0', t => live(VERSION_0_4, t))
test('deployed with 0.5.0', t => live(VERSION_0_5, t))
test('deployed anew', t => live(undefined, t))
