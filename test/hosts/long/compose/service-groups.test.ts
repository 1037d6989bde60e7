/** Services that share something of the machine, on three hosts. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab, run } from '../../../support/lab.ts'
import { missingTraefik, TRAEFIK } from '../../../support/traefik.ts'
import { eventually } from '../../../support/until.ts'

const HOSTS = [1, 2, 3]
const QUICK = { ...SLEEPER, deploy: { update_config: { monitor: '1s' } } }
const skip = await missingTraefik()

let lab: Lab
before(async () => {
  lab = await Lab.up('shoalgroups', 3, { flags: ['--docker-socket', 'shoal'] })
  await lab.form(3, 1)
})
after(async () => dispose(lab))

async function nodesOf(stack: string): Promise<readonly string[]> {
  const listed = await lab.ok(1, 'stack', 'ps', '-f', 'desired-state=running', '--format', '{{.Node}}', stack)
  return [...new Set(listed.split('\n'))].sort()
}

test("readers of a host path run where it is, and volumes_from brings an image's VOLUME", async () => {
  const project = new LabProject(lab, 'library')
  const media = join(project.folder, '..', 'media')
  const fill = 'mkdir -p "$0" && mount -t tmpfs none "$0" && echo film >"$0/film"'
  assert.equal((await lab.lab('exec', '1', 'sh', '-c', fill, media)).stderr, '')
  const tar = join(lab.folder, 'app.tar')
  await run('bash', ['deploy/examples/image.sh', tar])
  await Promise.all(HOSTS.map(host => lab.ok(host, 'import', '-c', 'VOLUME /www', tar, 'app:latest')))
  const reader = { ...QUICK, volumes: [`${media}:/media:ro`] }
  const app = { ...reader, image: 'app', command: "sh -c 'echo page >/www/page; sleep 900'" }
  project.save({ services: { app, player: reader, web: { ...QUICK, volumes_from: ['app:ro'] } } })
  assert.match(await project.run('up -q'), /On one node: app, player, web, which share the host path/)
  assert.deepEqual(await nodesOf('library'), ['h1'])
  assert.equal(await project.run('compose exec -T web cat /media/film /www/page'), 'film\npage')
  assert.doesNotMatch(await project.run('up -q'), /Plan:/)
  await project.run('compose down -v')
})

test('Traefik finds its applications once a spread stack is joined, and again after a drain', { skip }, async () => {
  const project = new LabProject(lab, 'site')
  const tar = join(lab.folder, 'traefik.tar')
  // Traefik needs the system's loader, which ldd does not list for it.
  const pack =
    'bash deploy/examples/image.sh "$0" && tar -rhf "$0" -C "$(dirname "$1")" traefik $(ldd /bin/sh | grep -o "/[^ ]*")'
  await run('bash', ['-c', pack, tar, TRAEFIK])
  await Promise.all(HOSTS.map(host => lab.ok(host, 'import', tar, 'traefik:latest')))
  const app = (name: string): object => ({
    ...QUICK,
    command: `sh -c 'mkdir /www/${name}; echo ${name} >/www/${name}/index.html; exec httpd -f -h /www'`,
    labels: {
      'traefik.enable': 'true',
      [`traefik.http.routers.${name}.rule`]: `PathPrefix(\`/${name}\`)`,
      [`traefik.http.services.${name}.loadbalancer.server.port`]: '80',
    },
  })
  const names = ['shop', 'blog', 'wiki']
  const apps = Object.fromEntries(names.map(name => [name, app(name)]))
  const proxy = {
    ...{ ...QUICK, image: 'traefik', ports: ['8000:80'], volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro'] },
    command: [
      ...['/traefik', '--providers.docker.exposedbydefault=false', '--entrypoints.web.address=:80'],
      ...['--global.checknewversion=false', '--global.sendanonymoususage=false'],
    ],
  }
  const assertFound = async (): Promise<string> =>
    eventually(
      'Traefik serves all applications',
      60_000,
      async () => {
        const [node = '', ...others] = await nodesOf('site')
        assert.deepEqual(others, [])
        for (const name of names) assert.equal(await lab.fetch(1, 8000, `/${name}/`), name)
        return node
      },
      500,
    )

  project.save({ services: apps })
  await project.run('up -q')
  const tasks = (): Promise<string> => lab.ok(1, 'service', 'ps', '-q', ...names.map(name => `site_${name}`))
  const spread = await tasks()
  project.save({ services: { ...apps, proxy } })
  assert.match(await project.run('up -q'), /share the Docker socket, but not a node.*`shoal up --force-recreate`/)
  assert.equal(await tasks(), spread)

  assert.match(await project.run('up -q --force-recreate'), /On one node: blog, proxy, shop, wiki/)
  const node = await assertFound()
  await lab.ok(1, 'node', 'update', '--availability', 'drain', node)
  await eventually('the group leaves', 60_000, async () => !(await nodesOf('site')).includes(node) || undefined)
  assert.notEqual(await assertFound(), node)
})
