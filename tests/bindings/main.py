"""Use liblab through binding.py. languages.py runs this.

    main.py ADDRESS [CRL]    call Echo with PEM texts, and print the code and the reply or error
"""

import sys
from pathlib import Path

from binding import Client, Error

files = zip(['ca_pem', 'cert_pem', 'key_pem', 'crl_pem'], ['ca.pem', 'client.pem', 'client.key', *sys.argv[2:]])
with Client('liblab.so', 'lab_lab_rpc', sys.argv[1], {name: Path(path).read_text() for name, path in files}) as client:
    try:
        print(0, client.call('Echo', {'text': 'hello'}, timeout_ms=60000)['text'])
    except Error as error:
        print(error.code, error.message)
