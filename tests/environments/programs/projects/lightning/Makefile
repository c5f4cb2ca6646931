train:
	python main.py fit --config config.yaml --ckpt_path last && touch trained
