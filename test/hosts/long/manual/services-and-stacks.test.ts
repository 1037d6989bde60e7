import { testPage } from './reader/reader.ts'

testPage('services-and-stacks', {})
