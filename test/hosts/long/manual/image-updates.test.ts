import { testPage } from './reader/reader.ts'

testPage('image-updates', {}, async reader => {
  for (const tag of ['1.26.0', '1.26.3', '1.27.0']) await reader.publish(tag)
  return { standIns: { 'nginx:': 'registry.example.com/shop/web:' }, repeated: ['shoal service updates'] }
})
