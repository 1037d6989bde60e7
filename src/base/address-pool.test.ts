import assert from 'node:assert/strict'
import { test } from 'node:test'
import { freeAddressPool } from './address-pool.ts'

const poolBeside = (near: readonly string[], far: readonly string[] = []): string => freeAddressPool({ near, far })

test("hosts that use nothing in 10.0.0.0/8 get Docker's pool", () => {
  assert.equal(poolBeside(['192.0.2.11/24', '172.17.0.1/16', 'fd00::1/64']), '10.0.0.0/8')
})

test("networks keep Docker's subnets if the start of the pool is free", () => {
  assert.equal(poolBeside(['10.128.0.2/32']), '10.0.0.0/9')
  assert.equal(poolBeside(['10.10.0.5/16', '10.114.0.2/20']), '10.0.0.0/13')
})

test('a private network at the start of the pool moves it to the end', () => {
  assert.equal(poolBeside(['10.0.0.44/24']), '10.128.0.0/9')
  assert.equal(poolBeside(['10.0.0.2/32'], ['10.0.0.0/16', '10.200.0.0/16']), '10.128.0.0/10')
})

test('a route to the whole pool is avoided while another pool is free', () => {
  assert.equal(poolBeside(['10.0.0.2/32'], ['10.0.0.0/8']), '172.16.0.0/16')
  assert.equal(poolBeside(['10.0.0.2/32'], ['10.0.0.0/8', '172.16.0.0/12']), '10.128.0.0/9')
  assert.equal(poolBeside(['10.0.0.2/8', '172.16.0.2/12']), '10.0.0.0/8')
})
