import { testPrograms } from './programs.fixture.ts'

testPrograms('d7cd9f5c', [])
