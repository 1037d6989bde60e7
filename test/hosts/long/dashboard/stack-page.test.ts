/** A bad day of one stack, in Chromium, as viewer, operator and admin. Each test continues the one before it. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { after, afterEach, before, test } from 'node:test'
import type { Browser } from 'playwright-core'
import type { AuditEntry, Role } from '../../../../src/api/dashboard/access.ts'
import { AcmeServer } from '../../../support/acme-server.ts'
import { launchBrowser, Visitor } from '../../../support/browser.ts'
import { listener, WebReceiver } from '../../../support/channel-servers.ts'
import { dispose } from '../../../support/dispose.ts'
import { forwardPort } from '../../../support/forward-port.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const HOST = 'shoal.example.test'
const WAIT_MS = 60_000
const MARKUP = '<img src=x onerror=alert(1)>'
const PASSWORD = 'hunter2'
const SERVE = `test "$$DATABASE" = db || exit 3; echo shop >/index.html; echo '${MARKUP}'; seq 700; exec httpd -f -h /`
let lab: Lab
let shop: LabProject
let authority: AcmeServer
let way: Awaited<ReturnType<typeof forwardPort>>
let browser: Browser
let viewer: Visitor
let operator: Visitor
let admin: Visitor
/** The short id of the commit that breaks the shop. */
let badCommit: string

before(async () => {
  authority = await AcmeServer.create({})
  Object.assign(process.env, authority.environment)
  lab = await Lab.up('shoalstackpage', 1)
  await Promise.all([authority.start(lab, 1), lab.form(1, 1)])
  shop = new LabProject(lab, 'shop')
  await shop.run(`swarm update --acme-directory ${authority.directory} --dashboard ${HOST}`)
  shop.save('first', 'api-key')
  git('init')
  commit('ada@example.test', 'db')
  await shop.run('up')
  way = await forwardPort(lab, 1, 443)
  browser = await launchBrowser(
    `--host-resolver-rules=MAP ${HOST} 127.0.0.1:${way.port}`,
    '--ignore-certificate-errors',
  )
  await eventually('the dashboard', WAIT_MS, async () => shop.run(`ingress check ${HOST}`))
  ;[viewer, operator, admin] = await Promise.all([
    invite('vera', 'viewer'),
    invite('otto', 'operator'),
    invite('alma', 'admin'),
  ])
})
afterEach(() =>
  assert.deepEqual(
    [viewer, operator, admin].flatMap(({ faults }) => faults.splice(0)),
    [],
  ),
)
after(async () => {
  way[Symbol.dispose]()
  await dispose(browser, authority, lab)
})

function git(...args: readonly string[]): string {
  return execFileSync('git', args, { cwd: shop.folder, encoding: 'utf8', stdio: 'pipe' }).trim()
}

/** Commits a version of the shop, which serves only with the database `db`. @returns the commit's short id */
function commit(person: string, DATABASE: string): string {
  const web = {
    build: '.',
    init: true,
    command: ['sh', '-c', SERVE],
    environment: { DATABASE, PASSWORD },
    secrets: ['api-key'],
    restart: 'always',
    deploy: {
      labels: { 'shoal.http': 'shop.example.test', 'shoal.http.port': '80' },
      update_config: { order: 'stop-first' },
    },
  }
  const migrate = { ...SLEEPER, command: 'true', restart: 'no', secrets: ['api-key'] }
  const db = {
    ...SLEEPER,
    volumes: ['data:/data'],
    depends_on: { migrate: { condition: 'service_completed_successfully' } },
  }
  shop.save({ services: { web, db, migrate }, volumes: { data: {} }, secrets: { 'api-key': { file: './api-key' } } })
  shop.save(`FROM busybox\nLABEL version=${DATABASE.length}\n`, 'Dockerfile')
  git('config', 'user.email', person)
  git('add', '.')
  git('-c', 'user.name=someone', 'commit', '-m', 'Change the shop')
  return git('rev-parse', '--short=7', 'HEAD')
}

async function breakShop(): Promise<void> {
  await shop.run('up --no-rollback --no-backup', 1)
}

async function invite(name: string, role: Role): Promise<Visitor> {
  const link = /^https:.*/m.exec(await shop.run(`dashboard invite ${name} --role ${role}`))?.[0] ?? ''
  const visitor = await Visitor.open(browser, link)
  await visitor.sees(/running on 1 node/)
  return visitor
}

async function openShop(visitor: Visitor): Promise<void> {
  await visitor.press('Stacks')
  await visitor.sees(/^Stacks$/, 'h1')
  await visitor.press('shop')
  await visitor.sees(/Revision 1/)
}

/** Calls the API with a visitor's session, as a person could who finds a button missing. */
async function call(visitor: Visitor, route: string): Promise<{ readonly status: number; readonly text: string }> {
  const [method, path] = route.split(' ')
  return visitor.page.evaluate(`fetch('${path}', {
    method: '${method}',
    headers: { authorization: 'Bearer ' + JSON.parse(sessionStorage['shoal.session']).Key },
  }).then(async response => ({ status: response.status, text: await response.text() }))`)
}

async function downloaded(visitor: Visitor): Promise<string> {
  const [file] = await Promise.all([visitor.page.waitForEvent('download'), visitor.press('Download')])
  assert.equal(file.suggestedFilename(), 'shop_web.log')
  return readFileSync(await file.path(), 'utf8')
}

const inService = async (name: string, script: string): Promise<string> =>
  shop.run(`compose exec -T ${name} sh -c '${script}'`)

test('the first page names data without a backup, and an admin backs the stack up', async () => {
  await inService('db', 'echo yesterday >/data/orders')
  await admin.sees(/No backup covers the volumes of shop/)
  await admin.assertSound('cluster')
  await openShop(admin)
  await admin.sees(/migrate\s*completed\s+–[^]*Addresses\s+shop\.example\.test[^]*Backups are off/)
  shop.save(`RESTIC_REPOSITORY=${lab.folder}/repository\nRESTIC_PASSWORD=lantern\n`, '../backups.env')
  await shop.run('backup enable ../backups.env')
  await admin.sees(/Last backup/)
  await admin.press('Back up…')
  await admin.sees(/Back up shop\?\s+Its services and 1 volume are saved/, 'dialog')
  await admin.press('Back up')
  await admin.sees(/Last backup\s+\d+ s ago[^]*The backup has succeeded/)
})

test('a viewer finds the deployment that broke the shop, and sees no value of it', async () => {
  badCommit = commit(`grace${MARKUP}`, MARKUP)
  await breakShop()
  await openShop(viewer)
  await viewer.sees(/shop\s*down/, 'h1')
  const newest = await viewer.sees(/web: (?=.*image)(?=.*environment)/, '.deployments li')
  assert.match(newest, /^Revision 2\s*failed\s*Change the shop\s[^]*shop_web: .*3/)
  assert.ok(newest.includes(`by grace${MARKUP} · commit ${badCommit}`), newest)
  await viewer.press(/^web: /)
  const text = await viewer.sees(/\+ Image: shop_web:latest@[0-9a-f]{12}$[^]*Revision 1\s*succeeded[^]*by ada@/m)
  assert.doesNotMatch(text, /Roll back|Return to|Edit file|Remove…|Back up|Restore|DATABASE/)
  await viewer.assertSound('stack-viewer')
  await viewer.press('web')
  assert.doesNotMatch(await viewer.sees(/\/run\/secrets\/api-key/), /Variables/)
  for (const path of ['/shoal/stacks/shop', '/shoal/stacks/shop/diff?to=2', '/services/shop_web']) {
    const answer = await call(viewer, `GET ${path}`)
    assert.equal(answer.status, 200)
    assert.doesNotMatch(answer.text, new RegExp(`${PASSWORD}|DATABASE|httpd`))
  }
})

test("an operator learns what a service's rollback changes, and makes it", async () => {
  await openShop(operator)
  assert.doesNotMatch(await operator.text('.heading'), /Roll back|Edit file|Remove…/)
  await operator.go('service/shop_web')
  await operator.sees(/\/run\/secrets\/api-key/)
  await operator.press('Roll back…')
  await operator.sees(/image: shop_web:latest@\w{12} → shop_web:latest@\w{12}\s+environment/, 'dialog')
  await operator.assertSound('service-rollback')
  await operator.press('Roll back')
  await operator.sees(/1 of 1 task running[^]*rolled back/)
})

test('the API refuses viewers and operators what their pages do not offer', async () => {
  const routes = [
    ...['GET /shoal/stacks/shop/file', 'GET /shoal/stacks/shop/revisions', 'DELETE /shoal/stacks/shop'],
    ...['POST /shoal/stacks/shop/rollback', 'POST /shoal/stacks/shop/rollback?plan=1', 'POST /shoal/alerts/channels'],
    ...['POST /secrets/create', 'POST /secrets/shop_api-key/update'],
    ...['create', 'search', 'plan', 'restore'].map(verb => `POST /shoal/cluster-backups/${verb}`),
  ]
  for (const visitor of [viewer, operator]) {
    for (const route of routes) assert.equal((await call(visitor, route)).status, 403, route)
    await visitor.press('Secrets')
    assert.doesNotMatch(await visitor.sees(/shop_api-key\s+shop_migrate\s+shop_web/), /Rotate|New secret/)
  }
  assert.equal((await call(viewer, 'POST /shoal/services/shop_web/rollback')).status, 403)
  await Promise.all([viewer.page.close(), operator.page.close()])
})

test('an admin rolls the stack back after its plan, and the history names her', async () => {
  await breakShop()
  await admin.sees(/Revision [3-9]\s*failed/, '.deployments li')
  await admin.sees(/shop\s*down/, 'h1')
  await admin.assertSound('stack-broken')
  await admin.press('Roll back…')
  const plan = await admin.sees(
    /Roll back shop\?\s+It returns to revision \d[^]*update service shop_web[^]*\+ Env\.DATABASE: db/,
    'dialog',
  )
  assert.ok(plan.includes(`− Env.DATABASE: ${MARKUP}`), plan)
  await admin.assertSound('stack-rollback')
  await admin.press('Roll back')
  await admin.sees(/succeeded\s*rollback to \d[^]*by alma/, '.deployments li')
  assert.equal(await inService('web', 'echo $DATABASE'), 'db')
})

test('a service shows its domain and mounts, and its variables on request', async () => {
  await admin.press('web')
  const text = await admin.sees(/DATABASE\s+•+[^]*\/run\/secrets\/api-key\s+secret[^]*Addresses\s+shop\.example\.test/)
  assert.ok(!text.includes(PASSWORD))
  await admin.press('Show values')
  await admin.sees(new RegExp(`PASSWORD\\s+${PASSWORD}`))
  await admin.assertSound('service')
  await admin.go('service/shop_db')
  await admin.sees(/\/data\s+volume\s+shop_data/)
})

test('logs are downloaded, as they are followed and as a search finds them', async () => {
  await admin.go('logs?of=shop_web')
  await admin.sees(/web\.1\s+700/)
  assert.match(await downloaded(admin), /^\d{4}-\S+Z web\.1 700$/m)
  await admin.press('Search kept logs')
  await admin.sees(/The last 500 lines/)
  assert.match(await downloaded(admin), new RegExp(`Z shop_web\\.1 <img .*\\n(.*\\n){699}\\S+ shop_web\\.1 700\\n`))
})

test('a secret is created, and a rotation reaches the running service but repeats no migration', async () => {
  const migrations = await shop.run('service ps -q shop_migrate')
  await admin.press('Secrets')
  await admin.sees(/shop_api-key/)
  await admin.press('New secret…')
  await admin.fill('Name', 'mail-password', 'Enter')
  await admin.sees(/A secret needs a value/, 'dialog')
  await admin.fill('Value', 'lantern')
  await admin.press('Create')
  await admin.sees(/mail-password\s+no service/)
  await admin.press('Rotate shop_api-key…')
  await admin.sees(/used by shop_migrate, shop_web\. [^]*Migrations and jobs are not run again/, 'dialog')
  await admin.fill('Value', ' sécond\n')
  await admin.assertSound('secret-rotation')
  await admin.press('Rotate')
  await admin.sees(/Rotated shop_api-key; shop_migrate is not run again.*; shop_web is being updated/)
  await admin.assertSound('secrets')
  await eventually(
    'the new value',
    WAIT_MS,
    async () =>
      assert.equal(
        await inService('web', 'base64 /run/secrets/api-key'),
        Buffer.from(' sécond\n').toString('base64'),
      ) ?? true,
  )
  assert.equal(await shop.run('service ps -q shop_migrate'), migrations)
})

test("an admin restores yesterday's data, and not the newest backup, after its plan", async () => {
  const [yesterday] = (await shop.run("backup ls --format '{{.ID}}'")).split('\n')
  await inService('db', 'echo damaged >/data/orders')
  await shop.run('backup create shop')
  await openShop(admin)
  await admin.sees(/Last backup/)
  await admin.press('Restore…')
  assert.ok(!(await admin.sees(/shop_data\s+restore[^]*shop_web/, 'dialog .restore-plan')).includes(`${yesterday}`))
  await admin.reach(/^Backup/)
  await admin.page.keyboard.press('End')
  await admin.sees(new RegExp(`Backup ${yesterday} of [^]*set aside for a week`), 'dialog')
  await admin.assertSound('restore')
  assert.equal(await inService('db', 'cat /data/orders'), 'damaged')
  await admin.press('Restore')
  await admin.sees(new RegExp(`restored from backup ${yesterday}[^]*The restore has succeeded`))
  assert.equal(await inService('db', 'cat /data/orders'), 'yesterday')
  await admin.assertSound('stack-restored')
})

test('a channel is added, shows its signing key once, and delivers', async () => {
  await using receiver = new WebReceiver(await listener(lab))
  await admin.press('Alerts')
  await admin.sees(/nobody is notified/)
  await admin.press('Add a channel…')
  await admin.fill('Name', 'ops')
  await admin.fill('Address', `http://${receiver.place}/ops`)
  await admin.assertSound('channel')
  await admin.press('Add')
  await admin.sees(/Added ops \(webhook\)\. Its signing key, which is not shown again: \S{20}/)
  await admin.assertSound('alerts')
  await admin.press('Test ops')
  await admin.sees(/Channel ops received the test message/)
  assert.ok(receiver.bodies('/ops').length > 0)
  await admin.press('Remove the channel ops…')
  await admin.press('Remove')
  await admin.sees(/None, so nobody is notified/)
})

test('an edit of the stack file outlives other views and a reload, and the browser asks before leaving', async () => {
  const editor = admin.page.getByLabel('Stack file')
  await admin.go('stack-file/shop')
  await admin.sees(/may be passwords/)
  assert.equal(await editor.count(), 0)
  await admin.press('Show the file')
  const file = await eventually('the file', WAIT_MS, async () => (await editor.inputValue()) || undefined)
  await admin.fill('Stack file', `${file}# unfinished`)
  await openShop(admin)
  await admin.sees(/Edit file\s*not deployed/)
  const questions: string[] = []
  admin.page.removeAllListeners('dialog')
  admin.page.on('dialog', dialog => void dialog.accept().then(() => questions.push(dialog.type())))
  await admin.page.reload()
  await admin.sees(/Edit file/)
  await admin.press(/^Edit file/)
  assert.equal(await editor.inputValue(), `${file}# unfinished`)
  await admin.assertSound('stack-file')
  await admin.press('Discard changes')
  await admin.page.reload()
  await admin.sees(/may be passwords/)
  await admin.press('Show the file')
  await eventually('the running file', WAIT_MS, async () => (await editor.inputValue()) === file || undefined)
  assert.deepEqual(questions, ['beforeunload'])
})

test('the cluster rolls back an edited file whose service fails to start', async () => {
  await admin.fill(
    'Stack file',
    (await admin.page.getByLabel('Stack file').inputValue()).replace(/DATABASE(: |=)db/, '$&x'),
  )
  await admin.press('Check and deploy…')
  await admin.sees(/DATABASE[^]*rolls the stack back/, 'dialog')
  await admin.press('Deploy')
  await admin.sees(/Deploying shop as revision/)
  await eventually(
    'the rollback',
    WAIT_MS,
    async () =>
      (await shop.run('service inspect shop_web')).match(/"Spec"[^]*"DATABASE=db"[^]*"PreviousSpec"/) ?? undefined,
  )
  await shop.run('compose exec web true')
})

test('no rollback cuts a running migration off', async () => {
  await shop.run("service update -d --args 'sleep 600' shop_migrate")
  await shop.run('compose exec migrate true')
  await openShop(admin)
  await admin.press('Roll back…')
  await admin.sees(/Roll back shop\?/, 'dialog')
  await admin.press('Roll back')
  await admin.sees(/The job shop_migrate is running/, 'dialog')
  await admin.press('Cancel')
})

test('a stopped service is called stopped, and a stack is removed after its plan', async () => {
  await shop.run('compose stop web')
  await admin.press('Stacks')
  await admin.sees(/db, migrate, web/)
  await admin.assertSound('stacks')
  await openShop(admin)
  await admin.sees(/web\s*stopped/)
  await admin.press('Remove…')
  await admin.sees(/shop_db: stops 1 task[^]*secret shop_api-key\s+network shop_default[^]*volumes stays/, 'dialog')
  await admin.assertSound('stack-removal')
  await admin.press('Remove')
  await admin.sees(/0 stacks/)
  assert.equal(await shop.run('service ls -q'), '')
  assert.match(await shop.run('volume ls -q'), /^shop_data$/m)
})

test('the audit log has each action with its person, and no plan', async () => {
  const entries = (JSON.parse((await call(admin, 'GET /shoal/audit?limit=900')).text) as AuditEntry[]).toReversed()
  const lines = (isRefused: boolean): readonly string[] =>
    entries
      .filter(({ Via, Action }) => Via === 'dashboard' && Action !== 'dashboard sign-in')
      .filter(({ Status }) => (Status === 403) === isRefused)
      .map(({ Who, Action, Object: name }) => `${Who}: ${Action} ${name.replace(/^[a-z\d]{25}$/, 'ID')}`)
  assert.deepEqual(lines(false), [
    'alma: backup create shop',
    'otto: service rollback ID',
    'alma: stack rollback shop',
    'alma: secret create mail-password',
    'alma: secret update shop_api-key',
    'alma: backup restore shop',
    'alma: alert add ops',
    'alma: alert test ops',
    'alma: alert remove ops',
    'alma: stack deploy shop',
    'alma: stack remove shop',
  ])
  for (const line of ['vera: stack rollback shop', 'otto: secret update shop_api-key'])
    assert.ok(lines(true).includes(line), line)
})
