import assert from 'node:assert/strict'
import { eventually } from '../../../support/until.ts'
import { testPage } from './reader/reader.ts'

const DOCKERFILE = `FROM busybox
RUN echo Hello >/www/index.html
CMD ["httpd", "-f", "-p", "8000", "-h", "/www"]
`

testPage('index', { folder: 'docs' }, async reader => {
  const visit = async (): Promise<string | undefined> => {
    const { status, stdout } = await reader.run('curl --fail https://app.example.com/')
    return status === 0 ? stdout : undefined
  }
  reader.save('Dockerfile', DOCKERFILE)
  return {
    // It needs SSH, and the reader has a cluster already.
    instead: { 'shoal machine add': async () => Promise.resolve('') },
    after: async () => assert.equal(await eventually('the site has its certificate', 120_000, visit, 1000), 'Hello\n'),
  }
})
