import js from '@eslint/js';

export default [
  js.configs.recommended,
  {
    rules: {
      'eqeqeq': 'error',
      'max-len': ['error', 140],
      'no-shadow': 'error',
      'no-undef': 'off', // tsc checks names, and knows those of browsers
      'prefer-const': 'error',
    },
  },
];
