import assert from 'node:assert/strict'
import test from 'node:test'
import type { DataServiceJson } from '../model.ts'
import { planBackup } from './before-deployment.ts'

const JOB = { Name: 'shop_migrate', TaskTemplate: { Networks: [{ Target: 'shop_default' }, { Target: 'data' }] } }
const REQUEST = { Networks: [{ Name: 'shop_default' }], Services: [JOB] }

function service(Name: string, fields: Partial<DataServiceJson> = {}): DataServiceJson {
  return { Name, Stack: Name.split('_')[0] ?? '', Networks: ['data'], Database: true, Saved: true, ...fields }
}

test("the databases on a job's networks are saved, and other data there is named", () => {
  const Services = [
    service('pg_db'),
    service('far_db', { Networks: ['other'] }),
    service('nfs_db', { Saved: false }),
    service('lone', { Stack: '' }),
    service('blog_web', { Database: false }),
  ]
  assert.deepEqual(planBackup({ Stacks: [], Services, AllServices: true }, 'shop', [JOB], REQUEST), {
    stack: 'shop',
    saved: ['pg'],
    leftOut: ['the database nfs_db', 'the database lone', 'the data of blog_web'],
  })
})

test('a deployer, who does not see the other stacks, is told of the shared network', () => {
  assert.deepEqual(planBackup({ Stacks: [], Services: [] }, 'shop', [JOB], REQUEST).leftOut, [
    'any database outside your stacks on the network data',
  ])
})
